# The floor: plain C programs that Grapevine is measured against. Linux only.

CC := $(shell command -v clang >/dev/null 2>&1 && echo clang || echo cc)
CFLAGS := -std=c11 -O2 -Wall -Wextra -Werror
ROOT := $(dir $(abspath $(lastword $(MAKEFILE_LIST))))
OUT := $(abspath $(ROOT)../../..)/out/floor

all: $(OUT)/flood $(OUT)/pingpong $(OUT)/relay $(OUT)/stream $(OUT)/fanout

$(OUT)/fanout: LDLIBS := -lzmq -pthread

$(OUT)/%: $(ROOT)%.c $(ROOT)floor.c $(ROOT)floor.h $(ROOT)Makefile
	@mkdir -p $(OUT)
	$(CC) $(CFLAGS) -o $@ $< $(ROOT)floor.c $(LDLIBS)

clean:
	rm -rf $(OUT)

.PHONY: all clean
