# Unit tests, fuzzers, the tests' own programs, benchmarks, the simulator and coverage.
unit: $(UNIT)
fuzz: $(FUZZ) $(patsubst %.c,$(B)/o/%.checked,$(filter $(UNFUZZED),$(filter-out $(TEST_C),$(ALL_C))))
bench: all $(B)/tests/lib/cable $(patsubst benchmarks/%.c,$(B)/bench/%,$(wildcard benchmarks/*.c benchmarks/listeners/*.c)) $(B)/tests/lib/faulty.so
# C programs that the tests under tests/ start, and what they preload into a broker
PRELOADED := tests/lib/faulty.c tests/lib/deflates.c
tests: $(patsubst %.c,$(B)/%,$(filter-out $(PRELOADED) tests/lib/reporter.c tests/project/replay.c,$(shell find tests -name '*.c' 2>/dev/null))) $(PRELOADED:%.c=$(B)/%.so)
# Kafka's scripts run the program that lies beside them.
ifneq ($(V),release)
all: $(patsubst bin/%,$(B)/%,$(wildcard bin/*.sh))
$(B)/%.sh: bin/%.sh
	@cp $< $@
endif

$(B)/unit/%: $(B)/o/src/%.o $(ALL_A)
	@mkdir -p $(@D)
	@$(CC) $(LINK_FLAGS) -o $@ $^ $(ALL_LIBS)
$(B)/fuzz/%: $(B)/o/src/%.o $(ALL_A)
	@mkdir -p $(@D)
	@$(CC) -fsanitize=address,undefined,fuzzer -o $@ $^ $(ALL_LIBS)
# All fuzz targets in one program, which replays their inputs.
REPLAY_O := $(FUZZ_C:%.c=$(B)/o/%.o)
ifneq ($(V),fuzz)
$(REPLAY_O): private OWN_CFLAGS += -DLLVMFuzzerTestOneInput=$(basename $(@F))
endif
$(B)/tests/project/replay: tests/project/replay.c $(REPLAY_O) $(ALL_A)
	@mkdir -p $(@D)
	@$(COMPILE) -DTARGETS='$(patsubst %.c,TARGET(%),$(notdir $(FUZZ_C)))' $(LINK_FLAGS) -o $@ $^ $(ALL_LIBS)
$(B)/tests/%: tests/%.c $(ALL_A)
	@mkdir -p $(@D)
	@$(COMPILE) $(LINK_FLAGS) -o $@ $^ $(ALL_LIBS)
# What tests put around a broker needs nothing of it.
$(B)/tests/lib/%: tests/lib/%.c
	@mkdir -p $(@D)
	@$(CC) -std=c2x -O2 -g $(WARN) -D_GNU_SOURCE -o $@ $<
# Programs that use the library know it by its header and its file alone.
$(B)/tests/listen/library/%: tests/listen/library/%.c $(B)/lib/libmoldau-listen.a | $(REPORTER)
	@mkdir -p $(@D)
	@$(filter-out $(PLACES),$(COMPILE)) $(LINK_FLAGS) -o $@ $^ $(LISTEN_LIBS)
$(B)/tests/listen/spring/%: tests/listen/spring/%.c $(B)/lib/libmoldau-listen.a | $(REPORTER)
	@mkdir -p $(@D)
	@$(filter-out $(PLACES),$(COMPILE)) $(LINK_FLAGS) -o $@ $^ $(LISTEN_LIBS)
$(B)/tests/%.so: tests/%.c
	@mkdir -p $(@D)
	@$(CC) -std=c2x -O1 -g $(WARN) -D_GNU_SOURCE -fPIC -shared -o $@ $<
$(B)/bench/records: private SERVER_LIBS += -lrdkafka
$(B)/bench/%: benchmarks/%.c benchmarks/bench.h $(SERVER_A)
	@mkdir -p $(@D)
	@$(COMPILE) $(LINK_FLAGS) -o $@ $(filter-out %.h,$^) $(SERVER_LIBS) -lssl -lcrypto
# Beside each other: a program on the library, one on librdkafka alone.
$(B)/bench/listeners/%: benchmarks/listeners/%.c benchmarks/listeners/measure.h $(B)/lib/libmoldau-listen.a | $(REPORTER)
	@mkdir -p $(@D)
	@$(filter-out $(PLACES),$(COMPILE)) $(LINK_FLAGS) -o $@ $(filter-out %.h,$^) $(LISTEN_LIBS)

$(B)/o/%.checked: %.c
	@mkdir -p $(@D)
	@$(COMPILE) -fsyntax-only -MMD -MP -MT $@ -MF $@.d $<
	@touch $@

# The simulator.
SIM_O := $(patsubst %.c,$(B)/o/%.o,$(sort $(filter-out $(EXPERIMENT_C),$(wildcard sim/*.c))))
sim: $(B)/sim/sim
$(B)/sim/sim: $(SIM_O) $(SERVER_A)
	@mkdir -p $(@D)
	@$(call link,$(SERVER_LIBS))
# One source with a planted bug in front of the archive, which then does not give its own.
$(B)/mutants/%: $(B)/mutants/%.c $(SIM_O) $(SERVER_A)
	@$(COMPILE) -Og -w $(LINK_FLAGS) -o $@ $^ $(SERVER_LIBS)

# make planted SOURCE=PATH.c: the same for a server, which becomes PATH.
.PHONY: planted
planted: $(SOURCE) $(B)/o/src/main.o $(SERVER_A)
	@$(COMPILE) $(LINK_FLAGS) -o $(SOURCE:.c=) $^ $(SERVER_LIBS)

coverage:
	@python3 tools/coverage/report.py $(TESTS)
ifeq ($(V),coverage)
DUMPER := $(B)/coverage-dumper.o
OWN_LDFLAGS += --coverage -Wl,--wrap=__gcov_exit -Wl,-T,tools/coverage/counters.ld
# The dumper comes last, since its constructor must.
SERVER_LIBS += $(DUMPER)
ALL_LIBS += $(DUMPER)
LISTEN_LIBS += $(DUMPER)
BROKER_LIBS += $(DUMPER)
$(DUMPER): tools/coverage/dumper.c
	@$(CC) -std=c2x -O1 $(WARN) -D_GNU_SOURCE -DCOVERAGE_LOCK='"$(CURDIR)/$(B)/coverage.lock"' -fPIC -c -o $@ $<
$(ALL_A) $(LISTEN_O): | $(DUMPER)
$(B)/asan/%: $(B)/%
	@:
endif
