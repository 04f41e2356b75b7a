# The libraries. Only the names of the public headers are visible. A static library is one object, so that its inner names
# cannot collide with a program's.
LIB_SO := libmoldau-listen.so.0
BROKER_SO := libmoldau.so.0
LISTEN_C := $(filter-out $(TEST_C) $(FUZZ_C),$(wildcard src/listen/*.c))
LISTEN_O := $(LISTEN_C:%.c=$(B)/o/%.o) $(ALL_A)
BROKER_O := $(B)/o/src/broker/node/server/embedded.o $(SERVER_A)
BROKER_LIBS := -lzstd -llz4 -lz -lsnappy -ljansson -lpcre2-8 -lexpat

$(B)/lib/$(LIB_SO) $(B)/lib/libmoldau-listen.a: $(LISTEN_O)
$(B)/lib/$(BROKER_SO) $(B)/lib/libmoldau.a: $(BROKER_O)
$(B)/lib/$(LIB_SO): private LIBS = $(LISTEN_LIBS)
$(B)/lib/$(BROKER_SO): private LIBS = $(BROKER_LIBS)
SHARED := $(addprefix $(B)/lib/,$(LIB_SO) $(BROKER_SO))
lib: $(SHARED) $(SHARED:.so.0=.a)
$(SHARED): $(MEMBERS)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(filter-out $(PROGRAM_LDFLAGS),$(LINK_FLAGS)) -shared -Wl,-soname,$(@F) -Wl,--gc-sections -Wl,-z,defs -Wl,-z,nodelete -o $@ $(filter-out $(MEMBERS),$^) $(LIBS)
	@ln -sf $(@F) $(@:.0=)
$(SHARED:.so.0=.a): $(MEMBERS)
	@mkdir -p $(@D)
	@$(CROSS)ld -r -o $(@:.a=.o) $(filter-out $(MEMBERS),$^)
	@$(CROSS)objcopy --localize-hidden $(@:.a=.o)
	@rm -f $@.tmp
	@$(CROSS)ar rcs $@.tmp $(@:.a=.o)
	@mv $@.tmp $@
