# Against the installed library: make -C examples
CFLAGS ?= -O2 -Wall -Wextra
PROGRAMS := $(patsubst %.c,%,$(wildcard c/*.c))
all: $(PROGRAMS)
c/%: c/%.c
	$(CC) -std=gnu2x $(CFLAGS) $(shell pkg-config --cflags moldau-listen) -o $@ $< $(shell pkg-config --libs moldau-listen) -pthread
clean:
	rm -f $(PROGRAMS)
.PHONY: all clean
