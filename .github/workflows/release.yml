# Makes a release of a tag. All work is in the scripts of deploy/release/; its README says what they need.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: deploy/release/check "$GITHUB_REF_NAME"

  tests:
    needs: check
    uses: ./.github/workflows/ci.yml
    with: {group: all}

  archives:
    needs: check
    strategy:
      fail-fast: false
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25, check-latest: true}
      - run: deploy/release/archives
      - run: deploy/release/try-archives demo
      - run: deploy/release/try-archives coalition
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.machine }}
          path: target/release/*.tar.gz

  upgrade:
    needs: check
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      # The tests upgrade from the first promised version. This starts from the last release, if there is one.
      - run: deploy/release/try-upgrade "$(git describe --tags --abbrev=0 --match 'v[0-9]*' HEAD^ 2> /dev/null)"

  # What is published cannot be taken back. So the chart must build before the images are pushed.
  chart:
    needs: check
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: deploy/release/chart
      - uses: actions/upload-artifact@v4
        with:
          name: release-chart
          path: target/release/*.tgz

  images:
    needs: [tests, archives, upgrade, chart]
    runs-on: ubuntu-24.04
    environment: release
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@v5
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: deploy/release/images --push
      - run: deploy/release/chart --push

  github:
    needs: images
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
        with: {pattern: release-*, merge-multiple: true, path: target/release}
      - run: deploy/release/github --push
        env:
          GH_TOKEN: ${{ github.token }}

  # The release is complete here. The other jobs add to it, if the repository's variables ask for them.
  macos:
    needs: github
    if: vars.RELEASE_MACOS == 'true'
    strategy:
      fail-fast: false
      matrix:
        machine: [macos-15, macos-15-intel]
    runs-on: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25, check-latest: true}
      - run: deploy/release/archives
      - run: deploy/release/try-archives demo
      - run: deploy/release/try-archives coalition
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.machine }}
          path: target/release/*.tar.gz

  github-macos:
    needs: macos
    if: ${{ !cancelled() && needs.macos.result != 'skipped' }} # one of the two Macs may have passed
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
        with: {pattern: release-*, merge-multiple: true, path: target/release}
      - run: deploy/release/github --push
        env:
          GH_TOKEN: ${{ github.token }}

  python:
    needs: [github, macos]
    if: ${{ !cancelled() && needs.github.result == 'success' && vars.RELEASE_PYPI == 'true' }}
    strategy:
      fail-fast: false
      matrix: # a Mac gets a wheel only if the archives for macOS have passed their tests
        machine: >-
          ${{ fromJSON(needs.macos.result == 'success'
          && '["ubuntu-24.04", "ubuntu-24.04-arm", "macos-15", "macos-15-intel"]'
          || '["ubuntu-24.04", "ubuntu-24.04-arm"]') }}
    runs-on: ${{ matrix.machine }}
    environment: release
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25, check-latest: true}
      - run: deploy/release/python --push
        env:
          TWINE_PASSWORD: ${{ secrets.PYPI_TOKEN }}

  maven:
    needs: github
    if: vars.RELEASE_CENTRAL == 'true'
    runs-on: ubuntu-24.04
    environment: release
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      - run: deploy/release/maven --push
        env:
          COPPICE_URL: ${{ github.server_url }}/${{ github.repository }}
          CENTRAL_TOKEN: ${{ secrets.CENTRAL_TOKEN }}
          GPG_KEY: ${{ secrets.GPG_KEY }}
