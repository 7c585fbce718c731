# Builds and checks the packages. For a tag such as v0.8.0, it also attaches them to a draft of a GitHub release. It
# uploads nothing to a package registry.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - name: Check that the tag names this version
        if: github.ref_type == 'tag'
        run: |
          version=$(cargo metadata --no-deps --format-version 1 | jq -r '.packages[] | select(.name == "seedstorm").version')
          if [ "v$version" != "$GITHUB_REF_NAME" ]; then
            echo "the tag is $GITHUB_REF_NAME, but Cargo.toml has the version $version" >&2
            exit 1
          fi
      - name: Check that the kill matrix is current
        if: github.ref_type == 'tag'
        run: tools/kill_matrix.sh --check
      - name: Install the tools
        run: |
          rustup component add llvm-tools
          pipx install maturin
          sudo apt-get update
          sudo apt-get install -y redis-server
      - name: Build the packages
        run: tools/package.sh packages
      - name: Compare them with a build from source
        run: |
          cargo build --locked --profile quick
          tools/check_packages.sh packages target/quick/seedstorm
          cp packages/*.tar.gz seedstorm.tar.gz
      - name: Install the tarball with the action
        uses: ./
        with:
          tarball: seedstorm.tar.gz
      - run: seedstorm gate scenarios/two_phase --seeds 50
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: packages

  release:
    if: github.ref_type == 'tag'
    needs: packages
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" packages/* --draft --verify-tag --title "seedstorm $GITHUB_REF_NAME"
