# The deb and rpm packages: deploy/packages/make sets the variables.
name: millrace
arch: ${GOARCH}
platform: linux
version: ${VERSION}
section: database
priority: optional
maintainer: Millrace <millrace-io@users.noreply.github.com>
vendor: Millrace
homepage: https://github.com/millrace-io/millrace
license: MIT
description: |
  Durable stream server that speaks the Redis protocol
  Any Redis client works with it unchanged. Every write, including consumer group state, is synced to
  disk before it is acknowledged. In a cluster, it is replicated to a quorum with Raft.
contents:
  - src: ${BUILT}/millrace
    dst: /usr/bin/millrace
    expand: true
  - src: ${BUILT}/millrace-bridge
    dst: /usr/bin/millrace-bridge
    expand: true
  - src: millrace.service
    dst: /usr/lib/systemd/system/millrace.service
  - src: millrace.yaml
    dst: /etc/millrace/millrace.yaml
    type: config|noreplace
    file_info:
      mode: 0640
  - src: ${BUILT}/completions/millrace.bash
    dst: /usr/share/bash-completion/completions/millrace
    expand: true
  - src: ${BUILT}/completions/_millrace
    dst: /usr/share/zsh/vendor-completions/_millrace
    expand: true
    packager: deb
  - src: ${BUILT}/completions/_millrace
    dst: /usr/share/zsh/site-functions/_millrace
    expand: true
    packager: rpm
  - src: ${BUILT}/completions/millrace.fish
    dst: /usr/share/fish/vendor_completions.d/millrace.fish
    expand: true
  - src: ${BUILT}/man/*.gz
    dst: /usr/share/man/man1/
    expand: true
  - src: ${BUILT}/*.md
    dst: /usr/share/doc/millrace/
    expand: true
  - src: ${BUILT}/docs
    dst: /usr/share/doc/millrace/docs
    type: tree
    expand: true
  - src: ${BUILT}/bench
    dst: /usr/share/doc/millrace/bench
    type: tree
    expand: true
  - src: ${BUILT}/clients
    dst: /usr/share/doc/millrace/clients
    type: tree
    expand: true
  - src: ${BUILT}/cmd
    dst: /usr/share/doc/millrace/cmd
    type: tree
    expand: true
  - src: ${BUILT}/contributing
    dst: /usr/share/doc/millrace/contributing
    type: tree
    expand: true
  - src: ${BUILT}/examples
    dst: /usr/share/doc/millrace/examples
    type: tree
    expand: true
  - src: ${BUILT}/messaging
    dst: /usr/share/doc/millrace/messaging
    type: tree
    expand: true
  - src: ../../LICENSE
    dst: /usr/share/doc/millrace/copyright
  - src: ${BUILT}/THIRD-PARTY
    dst: /usr/share/doc/millrace/THIRD-PARTY
    expand: true
scripts:
  preinstall: before-install.sh
overrides:
  deb:
    depends: [passwd, init-system-helpers]
    scripts:
      preinstall: before-install.sh
      postinstall: after-install.deb.sh
      preremove: before-remove.deb.sh
      postremove: after-remove.deb.sh
  rpm:
    depends: [shadow-utils]
    scripts:
      preinstall: before-install.sh
      postinstall: after-install.rpm.sh
      preremove: before-remove.rpm.sh
      postremove: after-remove.rpm.sh
deb:
  compression: xz
