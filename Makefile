# make               build/moldau (the server) and build/moldau-tools (what it runs for the other commands)
# make server        only build/moldau
# make V=asan ...     the same under build/asan with ASan + UBSan and VERIFY on; V=verify: VERIFY alone, fast; V=debug: unoptimized
# make unit           the unit-test programs; make fuzz: the fuzz targets (clang)
# make lib            build/lib: libmoldau and libmoldau-listen, shared and static, for include/moldau
# make coverage       runs ./test $(TESTS) in a build for gcov, and reports what never ran
# make docs           the manual as a site, in build/docs/site
# make CFLAGS=... CPPFLAGS=... LDFLAGS=...: adds to the project's flags
# make install PREFIX=/usr/local DESTDIR=
# make dist, deb, wheel, npm: packages, in build/dist (packaging/packaging.mk)
# make release        the release tier of the tests, and then `make packages`: all packages, in build/packages; PART=1/4: a part of the tests
# make ARCH=arm64 dist: for another processor, under build/arm64 (tools/make/cross.mk)
MAKEFLAGS += --no-builtin-rules
V ?= release
CC ?= gcc
PREFIX ?= /usr/local
B := build$(if $(filter-out release,$(V)),/$(V))
# In the tree of `make coverage`, one build stands in for the others: build/asan and build/verify are links to it.
ifdef MOLDAU_COVERAGE
ifeq ($(filter fuzz tsan,$(V)),)
override V := coverage
B := build
endif
endif
.DEFAULT_GOAL := all
# Cleaning comes before any file of build/ is read, so that `make clean all` works.
ifneq ($(if $(MAKE_RESTARTS)$(findstring n,$(firstword -$(MAKEFLAGS))),,$(filter clean,$(MAKECMDGOALS))),)
$(shell rm -rf build)
endif
include tools/make/cross.mk tools/make/version.mk

# ./run builds the tools behind the running broker, and two makes at once would write the same files.
ifneq ($(if $(MOLDAU_RUN_BUILDS),,$(wildcard $(B)/run.lock)),)
$(shell flock -sn $(B)/run.lock true || { echo "waiting for the build that ./run has started" >&2; flock -s $(B)/run.lock true; })
endif

# A newer compiler's warning must not stop a user's build. ./test sets MOLDAU_WERROR, and only tests use the sanitizer builds.
WARN := -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wvla $(if $(MOLDAU_WERROR)$(filter asan tsan fuzz,$(V)),-Werror)
# The project's flags are OWN_CFLAGS and OWN_LDFLAGS. Those of the user follow them, and so take precedence, with two exceptions:
# the libraries are made of the same objects as the programs, and the static ones cannot hide their inner names from LTO.
COMPILE = $(CC) $(OWN_CFLAGS) $(CPPFLAGS) $(CFLAGS) -fPIC $(if $(findstring -flto,$(CFLAGS)),-fno-lto)
LINK_FLAGS = $(OWN_LDFLAGS) $(CFLAGS) $(LDFLAGS)
# Line numbers (-g1) are enough to read a crash, and take less time to compile. For a debugger, add CFLAGS=-g.
CFLAGS_release := -O2 -g1
# what the simulator runs: invariants are looked at after each turn
CFLAGS_verify := -O2 -g1 -DMOLDAU_VERIFY
# Sanitizers need line numbers only (-g1), and -Og compiles in half the time of -O1. At that level gcc takes
# initialized variables for uninitialized ones; the release build has the warning.
CFLAGS_asan := -Og -g1 $(if $(findstring clang,$(CC)),,-Wno-maybe-uninitialized) -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DMOLDAU_VERIFY
# Neither sanitizer sees the use of an uninitialized local variable. Filled with a pattern, it fails every time.
CFLAGS_asan += -ftrivial-auto-var-init=pattern
# UBSan's messages take 20 MB of data, which ASan registers at each start and scans at each exit. Without them, undefined behavior is
# reported as "AddressSanitizer: ILL" with a backtrace. To learn its kind, touch the source and add UBSAN_TRAP= to the make.
UBSAN_TRAP := -fsanitize-undefined-trap-on-error
CFLAGS_asan += $(UBSAN_TRAP)
# for quick edits: compiles in a third of the time
CFLAGS_debug := -O0 -g1 -DMOLDAU_VERIFY
CFLAGS_coverage := -O0 --coverage -fprofile-update=atomic -DMOLDAU_VERIFY
CFLAGS_tsan := -Og -g1 $(if $(findstring clang,$(CC)),,-Wno-maybe-uninitialized) -fsanitize=thread -DMOLDAU_VERIFY
CFLAGS_fuzz := -O1 -g1 -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize-recover=all -DMOLDAU_VERIFY
# An include names a room ("os/os.h"), not the place that the room is in.
PLACES := -Isrc $(addprefix -Isrc/,io kafka broker/core broker/node watch console cli)
# C23, under the name that Debian's cross compiler knows too.
OWN_CFLAGS = -std=c2x $(CFLAGS_$(V)) $(WARN) -D_GNU_SOURCE $(PLACES) -Iinclude -I$(B)/gen -pthread
# Plain char is unsigned on Arm. The simulator and the fuzzers check the code with a signed one.
OWN_CFLAGS += $(if $(filter x86_64,$(MACHINE)),,-fsigned-char)
OWN_CFLAGS += -fvisibility=hidden $(if $(filter asan,$(V)),,-ffunction-sections -fdata-sections) -DMOLDAU_BUILD
OWN_LDFLAGS = $(filter -fsanitize=%,$(CFLAGS_$(V))) -pthread
# The server's libraries come into the executable where their archives are installed: each shared one costs a broker memory and time
# to load, snappy's brings all of C++. What a sanitizer watches stays shared.
static = $(if $(and $(filter release,$(V)),$(findstring /,$(shell $(CC) -print-file-name=lib$(1).a))),-l:lib$(1).a,$(2))
SERVER_LIBS := $(foreach l,zstd lz4 z jansson pcre2-8 expat,$(call static,$(l),-l$(l)))
SERVER_LIBS += $(if $(call static,stdc++,),$(call static,snappy,-lsnappy) -l:libstdc++.a,-lsnappy)
OWN_LDFLAGS += -Wl,--as-needed,--build-id $(if $(filter release,$(V)),-static-libgcc -Xlinker --gc-sections)
TOOL_LIBS := -lrdkafka -lcrypto -lsqlite3 -lm
LISTEN_LIBS := -lrdkafka -lsqlite3 -ljansson -lpcre2-8 -lexpat
include tools/make/hardening.mk
ifeq ($(V),release)
# The programs do not depend on the directory that they were built in.
OWN_CFLAGS += -fdebug-prefix-map="$$PWD"=.
endif
ifneq ($(filter asan tsan,$(V)),)
# Every program passes its sanitizer's reports to the test that started it. Tests start thousands of programs, which load faster
# without relocations. A static runtime also lets them use LD_PRELOAD.
REPORTER := $(B)/o/tests/lib/reporter.o
PROGRAM_LDFLAGS := $(REPORTER) -no-pie $(if $(findstring clang,$(CC)),,-static-libasan -static-libubsan -static-libtsan)
OWN_LDFLAGS += $(PROGRAM_LDFLAGS)
endif
# The tests link over a hundred programs.
OWN_LDFLAGS += $(if $(filter asan tsan verify,$(V)),$(if $(shell command -v ld.gold),-fuse-ld=gold))
ifeq ($(V),fuzz)
override CC := clang-22
# No fuzz target links these rooms: clang only checks them for warnings.
UNFUZZED := $(patsubst %,src/%/%,$(addprefix broker/core/,net quota raft) $(addprefix broker/node/,api access controller coord limits membership queue replica) $(addprefix watch/,history monitor scale) \
	$(addprefix cli/,browse cluster console_clients copies doctor experiment groups help listeners mirroring perf rights topics up watchers))
UNFUZZED += src/listen/%
# Optimizing the instrumented codecs takes longer than fuzzing them.
$(B)/gen/%.o: OWN_CFLAGS += -O0
endif

SCHEMAS := $(shell find proto)
# This file sets GEN_C. If it is out of date, make runs the generator and starts over.
GEN_STAMP := $(B)/gen/sources.mk
ifneq ($(MAKECMDGOALS),clean)
include $(GEN_STAMP)
endif

ALL_C := $(shell find src -name '*.c' | sort)
TEST_C := $(filter %_test.c,$(ALL_C))
FUZZ_C := $(filter %_fuzz.c,$(ALL_C))
LIB_C := $(filter-out src/main%.c $(UNFUZZED) $(TEST_C) $(FUZZ_C),$(ALL_C))
TOOL_C := $(filter src/cli/% src/console/% src/schema/% src/registry/% src/watch/% src/listen/% src/kafka/accounts/% src/kafka/rk/% src/kafka/spring/% src/io/os/child.c src/io/os/local.c src/io/os/process_group.c,$(LIB_C))
SERVER_O := $(patsubst %.c,$(B)/o/%.o,$(filter-out $(TOOL_C),$(LIB_C)))
TOOL_O := $(TOOL_C:%.c=$(B)/o/%.o)
UNIT := $(TEST_C:src/%.c=$(B)/unit/%)
FUZZ := $(FUZZ_C:src/%.c=$(B)/fuzz/%)

.PHONY: all server codecs unit fuzz bench tests sim lib portable wheel dist deb npm install install-help coverage clean FORCE
.DELETE_ON_ERROR:
all: server $(B)/moldau-tools $(B)/moldau-experiment
server: $(B)/moldau
codecs: $(GEN_STAMP)

$(GEN_STAMP): $(wildcard tools/kpgen*.py) $(SCHEMAS) | $(SYSROOT_STAMP)
	@mkdir -p $(B)/gen/kp
	@python3 -B tools/kpgen.py proto $(B)/gen/kp
	@echo GEN_C := $(B)/gen/kp/*.c > $@

# Objects of test programs stay, or every run would compile them again. As secondary files, missing objects of
# sources that are older than an archive would be left out of it.
.PRECIOUS: $(B)/o/%.o $(B)/gen/%.o

GEN_O := $(GEN_C:%.c=%.o)
# Two archives, so that nothing of the server can come to need what only the tools link.
SERVER_A := $(B)/libmoldau.a
TOOLS_A := $(B)/libmoldau-tools.a
ALL_A := $(TOOLS_A) $(SERVER_A)
ALL_LIBS := $(SERVER_LIBS) $(TOOL_LIBS)
$(SERVER_A): $(SERVER_O) $(GEN_O)
$(TOOLS_A): $(TOOL_O)
# A deleted or moved source makes no object newer, so the archives also depend on a list of their members.
MEMBERS := $(B)/members
MEMBERS_NOW := $(strip $(SERVER_O) $(GEN_O) / $(TOOL_O))
ifneq ($(strip $(file <$(MEMBERS))),$(MEMBERS_NOW))
$(MEMBERS): FORCE
endif
$(MEMBERS):
	@echo $(MEMBERS_NOW) > $@
# Archives and programs appear whole or not at all: a build can be killed, and a command can be waiting for its program.
$(ALL_A): $(MEMBERS) $(REPORTER)
	@rm -f $@.tmp
	@$(CROSS)ar rcs $@.tmp $(filter-out $(MEMBERS) $(REPORTER),$^)
	@mv $@.tmp $@
link = echo "  LINK  $@" && $(CC) $(LINK_FLAGS) -o $@.tmp $^ $(1) && mv $@.tmp $@
$(B)/moldau: $(B)/o/src/main.o $(SERVER_A)
	@$(call link,$(SERVER_LIBS))
$(B)/moldau-tools: $(B)/o/src/main_tools.o $(ALL_A)
	@$(call link,$(ALL_LIBS))

# The simulator: the server's archive, with its own loops, disk and network in place of src/io/os/linux*.c.
EXPERIMENT_C := sim/experiment.c sim/acks_lab.c sim/jobs.c sim/lab.c
WORLD_C := sim/world.c sim/http_sim.c sim/node.c sim/os_sim.c sim/wire.c sim/disk.c sim/damage.c
# The same world with consumers, a producer and the lag monitor in it: what `moldau experiment` runs.
$(B)/moldau-experiment: $(patsubst %.c,$(B)/o/%.o,$(EXPERIMENT_C) $(WORLD_C)) $(ALL_A)
	@$(call link,$(SERVER_LIBS) -lm)

$(B)/o/%.o: %.c $(FLAGS_FILE)
	@mkdir -p $(@D)
	@echo "  CC    $<"
	@$(COMPILE) -MMD -MP -c -o $@ $<
# The pages are bytes of the program (.incbin), which the compiler's list of headers does not tell.
$(B)/o/src/console/routes.o: $(wildcard src/console/page/*)
$(B)/o/src/cli/app/pages.o: $(wildcard src/cli/app/page/*)
$(B)/o/src/cli/experiment/scenarios.o: $(wildcard src/cli/experiment/scenarios/* src/cli/experiment/page/*)
# Nor does ccache see them, so their checksum becomes part of the command.
$(patsubst %,$(B)/o/src/%.o,console/routes cli/app/pages cli/experiment/scenarios): \
	private OWN_CFLAGS += -DPAGES_SUM=$(firstword $(shell cat $(filter-out %.h,$^) | cksum))
$(B)/gen/%.o: $(B)/gen/%.c $(FLAGS_FILE)
	@echo "  CC    $<"
	@$(COMPILE) -MMD -MP -c -o $@ $<
DEPENDS := $(shell find $(B)/o $(B)/gen -name '*.d' 2>/dev/null)
$(DEPENDS): ;
-include $(DEPENDS)

clean:
	@:

include tools/make/docs.mk tools/make/lib.mk tools/make/tests.mk tools/make/install.mk packaging/packaging.mk
