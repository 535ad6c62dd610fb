name: Test

on:
  push:
  pull_request:

permissions:
  contents: read

# These versions of the actions run on Node.js 24: see `runs.using` in the action.yml of each, at github.com/actions.
jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        # x86-64 and aarch64 (docs.github.com/en/actions/reference/runners/github-hosted-runners).
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        swift: ["6.3", "6.4"]
    runs-on: ${{ matrix.runner }}
    container:
      image: swift:${{ matrix.swift }}-bookworm
      # Tests create network, mount, process and user namespaces, which Docker forbids by default. --init reaps the
      # orphans of programs that tests kill.
      options: --privileged --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade and API checks build the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The agent of the previous release: see Scripts/released-agent.
      - id: agent
        run: echo "key=$({ grep '^RELEASED :=' Make/releases.mk; swiftc -version 2>&1; } | cksum | cut -d ' ' -f 1)" >>"$GITHUB_OUTPUT"
      - uses: actions/cache@v5
        with:
          path: ~/.cache/grapevine
          key: released-agent-${{ runner.arch }}-${{ steps.agent.outputs.key }}
      - run: .ci/run
      - run: make demo

  macos:
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - name: Select the newest Xcode
        run: sudo xcode-select --switch "$(printf '%s\n' /Applications/Xcode_*.app | sort --version-sort | tail -n 1)"
      - run: brew install libsodium openssl@3 zstd libmicrohttpd zeromq libpq
      - run: make demo
      - run: make run
      - run: make test-all
      - name: Build the library for iOS
        run: xcodebuild -scheme Grapevine -destination generic/platform=iOS build
