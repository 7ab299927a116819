name: nightly

on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        target: [trials, soak]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: golang:1.27-bookworm # the trials name packages of Debian 12
      options: --init --shm-size 1g --privileged # some trials create namespaces and containers
      env: # the checkout belongs to another user than the container's
        GIT_CONFIG_COUNT: 1
        GIT_CONFIG_KEY_0: safe.directory
        GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build the earlier releases
      - uses: ./.github/actions/tools
      - run: make ${{ matrix.target }} FOR=2h
        env:
          TMPDIR: /var/tmp
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: ${{ matrix.target }}-failures
          path: |
            /var/tmp/soak[0-9]*
            /var/tmp/chaos*
          if-no-files-found: ignore
