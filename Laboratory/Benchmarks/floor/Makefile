# The floor: plain C programs that Grapevine is measured against. Linux only.

CC := $(shell command -v clang >/dev/null 2>&1 && echo clang || echo cc)
CFLAGS := -std=c11 -O2 -Wall -Wextra -Werror
ROOT := $(dir $(abspath $(lastword $(MAKEFILE_LIST))))
OUT := $(abspath $(ROOT)../../..)/out/floor

# Debian has no Zenoh. It is measured when ZENOH names a folder with include/zenoh.h and lib/libzenohc.so.
SYSTEMS := zeromq nats redis cyclone $(if $(wildcard $(ZENOH)/include/zenoh.h),zenoh)
FANOUT := $(ROOT)fanout/fanout.c $(ROOT)floor.c $(ROOT)fanout/fanout.h $(ROOT)Makefile
LINK = mkdir -p $(OUT) && $(CC) $(CFLAGS) -pthread -o $@ $(filter %.c,$^)

all: $(OUT)/flood $(OUT)/pingpong $(OUT)/relay $(OUT)/sidecar $(OUT)/steady $(OUT)/stream $(SYSTEMS:%=$(OUT)/fanout-%)

$(OUT)/fanout-zeromq: $(ROOT)fanout/zeromq.c $(FANOUT)
	$(LINK) -lzmq

$(OUT)/fanout-nats: $(ROOT)fanout/broker.c $(FANOUT)
	$(LINK)

$(OUT)/fanout-redis: $(ROOT)fanout/broker.c $(FANOUT)
	$(LINK) -DREDIS

$(OUT)/fanout-cyclone: $(ROOT)fanout/cyclone.c $(OUT)/Sample.c $(FANOUT)
	$(LINK) -std=gnu11 -I$(OUT) -lddsc

$(OUT)/fanout-zenoh: $(ROOT)fanout/zenoh.c $(FANOUT)
	$(LINK) -isystem $(ZENOH)/include -L$(ZENOH)/lib -Wl,-rpath,$(ZENOH)/lib -lzenohc

$(OUT)/Sample.c: $(ROOT)fanout/Sample.idl
	mkdir -p $(OUT) && cd $(OUT) && idlc $<

$(OUT)/%: $(ROOT)%.c $(ROOT)floor.c $(ROOT)floor.h $(ROOT)steady.h $(ROOT)Makefile
	@mkdir -p $(OUT)
	$(CC) $(CFLAGS) -o $@ $< $(ROOT)floor.c $(LDLIBS)

clean:
	rm -rf $(OUT)

.PHONY: all clean
