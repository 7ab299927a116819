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
      image: golang:1.27-bookworm # Debian 12 has Redis 7.0, which the tests compare with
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

  image: # the trial TestImage covers more, but with podman, and without the build stage's image or published ports
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: sudo apt-get update -q && sudo apt-get install -q -y redis-tools
      - name: One node, as in docs/start/install.md
        run: |
          docker build -t millrace -f deploy/image/Dockerfile .
          docker run -d --name millrace -p 127.0.0.1:6379:6379 -e MILLRACE_REQUIREPASS=secret -v millrace:/data millrace
          timeout 120 sh -c 'until docker ps --filter health=healthy | grep millrace; do sleep 1; done'
          redis-cli -e -a secret XADD jobs '*' task mail
          docker stop -t 60 millrace
          test "$(docker wait millrace)" = 0
      - name: Three nodes, with an image that Compose builds
        run: |
          docker rm millrace
          docker rmi millrace
          export MILLRACE_REQUIREPASS=secret
          docker compose -f deploy/compose.yaml up --wait --wait-timeout 180 n1 n2 n3
          timeout 120 sh -c 'until docker compose -f deploy/compose.yaml exec -T n2 /millrace health; do sleep 1; done'
          redis-cli -e -p 6380 -a secret XADD jobs '*' task mail
      - if: failure()
        run: docker ps --all --quiet | xargs -r -n 1 docker logs

  macos:
    runs-on: macos-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - run: go test -timeout 30m ./... # a sync takes far longer on macOS, where it flushes the drive's cache
