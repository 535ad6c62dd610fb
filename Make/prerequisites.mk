# Checks the toolchain, and installs the Debian packages that builds need.

# Each target installs only the development packages that it builds with.
# Swift links every program with these.
PACKAGES := libc6-dev g++
# libsodium stores keys and signs, and OpenSSL encrypts.
SECURITY_PACKAGES := libsodium-dev libssl-dev
# SQLite stores tuples, and Zstandard compresses.
AGENT_PACKAGES := $(PACKAGES) $(SECURITY_PACKAGES) libsqlite3-dev libzstd1
WEB_PACKAGES := libmicrohttpd-dev
ZGOSSIP_PACKAGES := $(SECURITY_PACKAGES) libzmq3-dev
ALL_PACKAGES := $(AGENT_PACKAGES) $(WEB_PACKAGES) $(ZGOSSIP_PACKAGES) libpq-dev

linux:
	@test -n "$(LINUX)" || { echo "'make $(MAKECMDGOALS)' needs Linux." >&2; exit 1; }

toolchain:
	@Scripts/toolchain
	@Scripts/need $(PACKAGES)
	@Scripts/linker-flags >/dev/null

agent-packages:
	@Scripts/toolchain
	@Scripts/need $(AGENT_PACKAGES)
	@Scripts/linker-flags >/dev/null

all-packages:
	@Scripts/toolchain
	@Scripts/need $(ALL_PACKAGES)
	@Scripts/linker-flags >/dev/null

.PHONY: linux toolchain agent-packages all-packages
