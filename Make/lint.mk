# Checks the sources without running them.

PLATFORMS ?= macos ios musl arm64
SHELL_SCRIPTS := .ci/run $(filter-out %.txt,$(wildcard Scripts/*)) $(wildcard Tests/*/make) Packaging/link Packaging/licences

lint:  ## Test: Lint the Swift, shell, Python, JavaScript and C files
	@Scripts/toolchain
	@Scripts/need shellcheck
	swift format lint --strict --parallel --recursive .
	shellcheck $(SHELL_SCRIPTS)
	Scripts/lint-others

format: toolchain  ## Test: Format the sources in place
	swift format format --in-place --parallel --recursive .

platforms: linux all-packages platform-headers  ## Test: Compile for macOS, iOS, musl and aarch64, without linking (Linux; PLATFORMS="macos")
	Scripts/make-each $(PLATFORMS:%=platform-%)

platform-headers:
	@Scripts/need python3 python3-pip
	test -d .build/zig/ziglang || python3 -m pip install --quiet --target .build/zig ziglang==0.17.1

platform-%:
	python3 Laboratory/Platforms/compile.py $* .build/zig/ziglang/lib/libc/include

.PHONY: lint format platforms platform-headers
