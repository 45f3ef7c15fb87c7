# Builds the files of a release, and keeps them as the run's artifact `release`. It publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, artifacts: archive crates npm }
          - { os: macos-15, artifacts: archive }
          - { os: windows-2025, artifacts: archive }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    env:
      # The Windows runner has no assembler for aws-lc.
      AWS_LC_SYS_PREBUILT_NASM: 1
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag names the version
        if: github.ref_type == 'tag' && runner.os == 'Linux'
        run: grep --fixed-strings --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install --yes musl-tools
      - if: runner.os == 'Linux'
        uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: rustup toolchain install
      - run: cargo xtask dist ${{ matrix.artifacts }}
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.os }}
          path: target/dist
          if-no-files-found: error

  collect:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: built
      - name: Merge and verify the checksums
        run: |
          mkdir release
          cp built/*/paxoskv* release
          sort --key=2 built/*/SHA256SUMS > release/SHA256SUMS
          cd release && sha256sum --check SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release
