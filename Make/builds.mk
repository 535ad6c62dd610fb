# Builds and installs the programs, the libraries and the API reference.

PREFIX ?= /usr/local
COMMANDS := grapevine grapevine-web grapevine-simulate grapevine-zgossip $(if $(LINUX),grapevine-bench)
EXAMPLES := Hello Chat Services Settings CacheServer RateLimiter Workers Rooms Auctions OwnLoop

# What `install` builds and installs, and the packages that each part needs.
PARTS ?= $(filter-out grapevine-bench,$(COMMANDS)) $(if $(LINUX),libpittacus)
NEEDS_grapevine := $(AGENT_PACKAGES)
NEEDS_grapevine-web := $(WEB_PACKAGES)
NEEDS_grapevine-zgossip := $(ZGOSSIP_PACKAGES)
NEEDS_grapevine-bench := $(AGENT_PACKAGES) $(ZGOSSIP_PACKAGES)
PROGRAMS = $(filter $(COMMANDS),$(PARTS))

LIBRARY := Scripts/swift build -c release --scratch-path .build/library --product Grapevine
LIBRARY_BIN := .build/library/release
LIBRARY_MODULES := GrapevinePlatform GrapevineCore GrapevineTransport Grapevine GrapevineServer

install: toolchain $(filter libpittacus,$(PARTS))  ## Use: Install below PREFIX (/usr/local), honouring DESTDIR (PARTS="grapevine grapevine-bench")
	$(if $(filter-out $(COMMANDS) libpittacus,$(PARTS)),$(error PARTS may have: $(COMMANDS) libpittacus))
	@Scripts/need $(sort $(foreach part,$(PARTS),$(NEEDS_$(part))))
	for name in $(PROGRAMS); do $(RELEASE) --product $$name || exit 1; done
	$(if $(filter grapevine,$(PARTS)),$(MAKE) functions)
	mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	$(if $(PROGRAMS),install -m 755 $(PROGRAMS:%=$(RELEASE_BIN)/%) "$(DESTDIR)$(PREFIX)/bin")
	$(if $(filter grapevine,$(PARTS)),Scripts/install-help $(RELEASE_BIN)/grapevine "$(DESTDIR)$(PREFIX)/share" \
	  $(patsubst grapevine-%,%,$(filter-out grapevine,$(PROGRAMS))))
	$(if $(filter libpittacus,$(PARTS)),$(MAKE) install-libpittacus)

install-libpittacus:
	mkdir -p "$(DESTDIR)$(PREFIX)/lib/pkgconfig" "$(DESTDIR)$(PREFIX)/include/pittacus"
	install -m 755 out/lib/libpittacus.so "$(DESTDIR)$(PREFIX)/lib"
	install -m 644 out/lib/libpittacus_static.a "$(DESTDIR)$(PREFIX)/lib"
	install -m 644 out/include/pittacus/*.h "$(DESTDIR)$(PREFIX)/include/pittacus"
	Scripts/pittacus-pc "$(PREFIX)" >"$(DESTDIR)$(PREFIX)/lib/pkgconfig/pittacus.pc"
	@test -n "$(DESTDIR)" || ldconfig 2>/dev/null || \
	  echo "Run 'ldconfig' as root, so that programs find libpittacus.so. $(PREFIX)/lib must be among its folders."

docs: all-packages  ## Use: Build the reference of the Swift libraries, a web site, into out/docs
	for name in grapevine grapevine-zgossip grapevine-simulate Auctions; do $(RELEASE) --product $$name || exit 1; done
	$(RELEASE) --target GrapevineTesting
	Scripts/docs $(RELEASE_BIN) out/docs
	@echo "Read it at http://localhost:8000/ with: python3 -m http.server -d out/docs"

web: toolchain  ## Use: Build the web page of agents beside `grapevine`
	@Scripts/need $(WEB_PACKAGES)
	$(RELEASE) --product grapevine-web

# The programs of the Debian packages. After it, BUILT=1 keeps other targets from building them.
programs: all-packages
	for name in grapevine grapevine-web grapevine-simulate; do $(RELEASE) --product $$name || exit 1; done

examples: agent-packages  ## Use: Build the programs of Examples into .build/release
	@Scripts/need libpq-dev
	for name in $(EXAMPLES); do $(RELEASE) --product $$name || exit 1; done

lib: toolchain  ## Use: Build the libraries, for Swift with their modules and libpittacus for C, into out/lib
	rm -rf out/lib out/include
	$(if $(LINUX),$(MAKE) libpittacus)
	mkdir -p out/lib/modules
	GRAPEVINE_LIBRARY=static $(LIBRARY)
	GRAPEVINE_LIBRARY=dynamic $(LIBRARY)
	cp $(LIBRARY_BIN)/libGrapevine.* out/lib/
	cp $(LIBRARY_MODULES:%=$(LIBRARY_BIN)/Modules/%.swiftmodule) out/lib/modules/
	cp -R Sources/C/Linux/include out/lib/modules/CLinux
	printf 'module CGrapevineLinux {\n  header "CLinux.h"\n  export *\n}\n' >out/lib/modules/CLinux/module.modulemap

# The library for C, and programs that `test-all` runs: one drives all of it, with either of its files, and one is in Swift.
libpittacus: linux toolchain
	Scripts/pittacus-library out
	$(CC) -std=gnu11 -Wall -Wextra -Werror -O1 -I out/include Tests/PittacusLibrary/api.c \
	  -o .build/pittacus/api -L out/lib -lpittacus -Wl,-rpath,$(CURDIR)/out/lib
	$(CC) -std=gnu11 -O1 -I out/include Tests/PittacusLibrary/api.c out/lib/libpittacus_static.a -o .build/pittacus/api-static
	swiftc -parse-as-library -I Dialects/CPittacus/include Tests/PittacusLibrary/Beside.swift \
	  out/lib/libpittacus_static.a -o .build/pittacus/beside
	@# Swift is published for systems with glibc 2.34, which lacks this function.
	! nm -u out/lib/libpittacus_static.a | grep arc4random

functions: agent-packages  ## Release: Build an agent that needs less memory and time, if valgrind is installed; part of bench, deb, install
	$(RELEASE) --product grapevine
	Scripts/functions $(RELEASE_BIN)/grapevine
	$(RELEASE) --product grapevine

.PHONY: install install-libpittacus docs web programs examples lib libpittacus functions
