name: tools
description: Provides Node.js, micromamba and the caches. The scripts in .ci install everything else.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/staticcheck
          ~/.cache/millrace-trials/millrace-*
          /go/pkg/mod
        key: ${{ github.job }}-${{ strategy.job-index }}-${{ github.sha }}
        restore-keys: ${{ github.job }}-${{ strategy.job-index }}-
