# Publishes the packages of a tag such as v1.2.3, for both processors. All logic is in `cargo xtask`, where it can be run
# and tested without GitHub.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A program that is linked on the runner itself would need a newer C library than RHEL 9 has.
    container: rust:1.100-bookworm
    env:
      # The container's user does not own the checkout, so git would refuse to count its commits.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v7
        with:
          # The version of a package contains the number of commits.
          fetch-depth: 0
          persist-credentials: false
      - run: cargo xtask release --tag "$GITHUB_REF_NAME" --out target/release-files
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          # The next job writes one list for both processors.
          path: |
            target/release-files
            !target/release-files/SHA256SUMS
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          path: target/release-files
          merge-multiple: true
      - run: cargo xtask publish --tag "$GITHUB_REF_NAME" --from target/release-files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
