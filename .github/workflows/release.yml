# Builds the archive for partners on each platform, plays a whole coalition with it, and adds it to the release.
# Day to day, .ci/run does the same on Linux x86-64 only.
name: release
on:
  release:
    types: [published]
permissions:
  contents: write
jobs:
  partner-archive:
    strategy:
      fail-fast: false
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel]
    runs-on: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      - run: ./mvnw --batch-mode --no-transfer-progress install -DskipTests
      - run: docker/partner-archive && tar -xzf target/coppice-partner-*.tar.gz -C target
      - run: ./mvnw --batch-mode --no-transfer-progress verify -Pfaults -pl system-tests -Dtest=TwelveMonthsTest
        env:
          COPPICE_PARTNER_COMMAND: ${{ github.workspace }}/target/coppice/coppice
      - run: gh release upload "$TAG" target/coppice-partner-*.tar.gz
        env:
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ github.event.release.tag_name }}
