name: gate

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  gate:
    name: ${{ matrix.steps }}
    strategy:
      fail-fast: false
      matrix:
        steps: # all steps of .ci/run but bench
          - gofmt scripts modules vet
          - staticcheck
          - clients test # the tests of the worker packages need what the step clients installs
          - race
          - chaos interop
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: golang:1.26-bookworm # Debian 12 has Redis 7.0, which the tests compare with
      options: --init --shm-size 1g
      env: # the checkout belongs to another user than the container's
        GIT_CONFIG_COUNT: 1
        GIT_CONFIG_KEY_0: safe.directory
        GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade test builds the last release
      - uses: ./.github/actions/tools
      - run: .ci/run install ${{ matrix.steps }}

  macos:
    runs-on: macos-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - run: go test -timeout 30m ./... # a sync takes far longer on macOS, where it flushes the drive's cache
