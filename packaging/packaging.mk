# The packages of docs/INSTALL.md. They are written to build/dist.
DIST := $(B)/dist
# Two builds of one commit give the same bytes, so files have the commit's time. `git archive` gives that time to VERSION.
SOURCE_DATE_EPOCH ?= $(shell [ -e .git ] && git log -1 --format=%ct 2>/dev/null || stat -c %Y VERSION)
TAR = tar -c -I 'gzip -9n' --format=gnu --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime=@$(SOURCE_DATE_EPOCH)

.PHONY: release packages chart symbols
release packages:
	@packaging/$@.sh

# make portable: programs that need nothing but glibc, for the packages that cannot depend on other packages.
PORTABLE := $(B)/portable
PORTABLE_O := $(B)/o/packaging/portable
PORTABLE_PROGRAMS := $(addprefix $(PORTABLE)/libexec/,moldau moldau-tools moldau-experiment)
PORTABLE_FILES := $(PORTABLE_PROGRAMS) $(addprefix $(PORTABLE)/,bin/moldau LICENSE NOTICE LIBRARIES)
PORTABLE_LIBS = $(foreach l,rdkafka sqlite3,$(call static,$(l),-l$(l))) $(SERVER_LIBS) -lm
library_file = $(abspath $(filter-out $(1),$(shell $(CC) -print-file-name=$(1))))
portable: $(PORTABLE_FILES)

$(PORTABLE_O)/imports.inc: packaging/elf.py $(ALL_A)
	@mkdir -p $(@D)
	@python3 $< imports $(foreach l,crypto ssl,$(call library_file,lib$(l).so)) \
		$(ALL_A) $(call library_file,librdkafka.a) > $@.tmp
	@mv $@.tmp $@
$(PORTABLE_O)/imports.o: packaging/portable/imports.S $(PORTABLE_O)/imports.inc
	@$(CC) -I$(@D) -c -o $@ $<
$(PORTABLE)/libexec/moldau: $(B)/o/src/main.o $(SERVER_A)
$(PORTABLE)/libexec/moldau-tools: $(B)/o/src/main_tools.o $(PORTABLE_O)/tools.o $(PORTABLE_O)/imports.o $(ALL_A)
$(PORTABLE)/libexec/moldau-experiment: $(patsubst %.c,$(B)/o/%.o,$(EXPERIMENT_C) $(WORLD_C)) $(ALL_A)
# The programs keep the names of their functions, which resolve the stack of a crash.
$(PORTABLE_PROGRAMS): $(PORTABLE_O)/unwind.o $(PORTABLE_O)/random.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(LINK_FLAGS) -Wl,--wrap=_dl_find_object,--wrap=arc4random_buf -o $(B)/$(@F).unstripped $^ $(PORTABLE_LIBS)
	@$(CROSS)objcopy --strip-debug $(B)/$(@F).unstripped $@
$(PORTABLE)/bin/moldau: packaging/portable/moldau.sh $(PORTABLE_PROGRAMS)
	@mkdir -p $(@D)
	@minor=$$(python3 packaging/elf.py glibc $(PORTABLE_PROGRAMS)) && sed "s/^minor=0$$/minor=$$minor/" $< > $@
	@chmod 755 $@
$(PORTABLE)/LICENSE: LICENSE
	@install -D -m 644 $< $@
$(PORTABLE)/NOTICE: packaging/portable/notice.sh
	@mkdir -p $(@D)
	@sh $< $(SYSROOT) > $@
$(PORTABLE)/LIBRARIES: packaging/portable/libraries.sh $(PORTABLE_PROGRAMS)
	@CC='$(CC)' sh $< '$(realpath $(SYSROOT))' $(SYSROOT)/usr/include/xxhash.h \
		$(foreach l,$(filter -l:%,$(PORTABLE_LIBS)) libgcc.a,$(call library_file,$(l:-l:%=%))) > $@

# For `./test --build packaged`: the portable programs, with Kafka's scripts beside them.
.PHONY: packaged
packaged: $(addprefix $(B)/packaged/,$(notdir $(PORTABLE_PROGRAMS) $(wildcard bin/*.sh)))
$(B)/packaged/%.sh: bin/%.sh
	@install -D $< $@
$(B)/packaged/%: $(PORTABLE)/libexec/%
	@install -D $< $@

# make wheel. Its name depends on the programs, so a stamp stands for it.
wheel: $(B)/wheel.stamp
$(B)/wheel.stamp: $(PORTABLE_FILES) packaging/wheel_backend.py $(wildcard packaging/python/README.md packaging/python/moldau/*.py)
	@mkdir -p $(DIST)
	@rm -f $(DIST)/*.whl
	@python3 packaging/wheel_backend.py $(DIST)
	@touch $@

# make dist: the portable programs in the directories of an Apache Kafka release.
RELEASE := $(B)/release
ARCHIVE := $(DIST)/moldau-$(VERSION)-linux-$(MACHINE).tar.gz
dist: $(ARCHIVE)
$(ARCHIVE): $(PORTABLE_FILES) $(wildcard *.md bin bin/* docs/* examples/* examples/*/* include/*/* packaging/*.md packaging/*/README.md \
		packaging/release/*/* packaging/helm/* packaging/helm/*/*)
	@echo "  PACK  $@"
	@rm -rf $(RELEASE) $(DIST)/moldau-*-linux-*.tar.gz
	@mkdir -p $(RELEASE) $(@D)
	@cp -RP $(PORTABLE)/* packaging/release/* CHANGELOG.md CONTRIBUTING.md docs examples examples/grafana include $(RELEASE)
	@cp -R --parents packaging/*/README.md packaging/helm $(RELEASE)
	@sed '/^## Run$$/,$$d' README.md | cat - packaging/archive-start.md > $(RELEASE)/README.md
	@sed -n '/^## Speed and size/,$$p' README.md >> $(RELEASE)/README.md
	@cp -P bin/* $(RELEASE)/bin
	@ln -s libexec/moldau $(RELEASE)/moldau.symbols
	@chmod -R u=rwX,go=rX $(RELEASE)
	@$(TAR) -f $@.tmp -C $(B) --transform 's/^release/moldau-$(VERSION)/S' release
	@mv $@.tmp $@

# make deb: what `make install` installs, and a service.
deb: $(B)/deb.stamp
$(B)/deb.stamp: $(addprefix $(B)/,moldau moldau-tools moldau-experiment lib/$(LIB_SO) lib/$(BROKER_SO)) Makefile tools/make/install.mk \
		$(wildcard CHANGELOG.md bin bin/* docs/* examples/systemd/* examples/grafana/* packaging/debian/*) | all lib
	@rm -rf $(B)/deb $(DIST)/*.deb
	@mkdir -p $(DIST)
	@$(MAKE) -s install PREFIX=/usr DESTDIR=$(B)/deb/moldau
	@SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) packaging/debian/build.sh $(VERSION) $(B)/deb $(DIST)
	@touch $@

# make npm: the files that package.json lists. Packed with tar, so that a build machine needs no Node.js.
# The archive is built already, so its package.json names the processor and has no script.
NPM_CPU := $(patsubst x86_64,x64,$(patsubst aarch64,arm64,$(MACHINE)))
NPM := $(DIST)/moldau-$(VERSION)-linux-$(NPM_CPU).tgz
npm: $(NPM)
$(B)/npm/package.json: package.json
	@mkdir -p $(@D)
	@sed 's/"scripts": {.*}/"cpu": ["$(NPM_CPU)"]/' $< > $@
$(NPM): $(B)/npm/package.json $(PORTABLE_FILES) $(wildcard packaging/node/*)
	@echo "  PACK  $@"
	@mkdir -p $(@D)
	@rm -f $(DIST)/moldau-*-linux-*.tgz
	@$(TAR) -f $@.tmp --transform 's|.*/README|README|;s|.*/package.json|package.json|;s|^|package/|' $^
	@mv $@.tmp $@

# make chart: the Helm chart as one file.
chart:
	@mkdir -p $(DIST)
	@$(TAR) -f $(DIST)/helm-moldau-$(VERSION).tgz -C packaging --transform 's/^helm/moldau/' helm

# make symbols: the debug information of the packages' programs and libraries, by build ID, to unpack in /usr/lib/debug.
INSTALLED_CODE := $(if $(CROSS),,$(addprefix $(B)/,moldau moldau-tools moldau-experiment) $(SHARED))
symbols: $(PORTABLE_PROGRAMS) $(INSTALLED_CODE)
	@rm -rf $(B)/.build-id
	@set -e; for code in $(patsubst %,$(B)/%.unstripped,$(notdir $(PORTABLE_PROGRAMS))) $(INSTALLED_CODE); do \
		file=$(B)/.build-id/$$(LC_ALL=C readelf -n $$code | sed -n 's|.*Build ID: \(..\)|\1/|p').debug; \
		mkdir -p $${file%/*} $(DIST); \
		$(CROSS)objcopy --only-keep-debug $$code $$file; \
	done
	@$(TAR) -f $(DIST)/moldau-$(VERSION)-symbols-$(MACHINE).tar.gz -C $(B) .build-id
