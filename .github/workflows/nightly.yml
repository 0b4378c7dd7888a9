# Runs all tests with a fresh seed, and with a process for every command of a story.
# To repeat a failure, put the same properties into MAVEN_ARGS. Jazzer also searches each fuzz target.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  tests:
    uses: ./.github/workflows/ci.yml
    with:
      group: all
      properties: -Dcoppice.processes -Dcoppice.timeout=1200
  # Fails if OSV knows a vulnerability of a shipped library. SECURITY.md explains the exceptions.
  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      COPPICE_DOWNLOAD_JDK: "yes"
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: ./mvnw --batch-mode --quiet package -Pnotices -pl cli/console -am -Dmaven.test.skip
      - run: deploy/notices/check
      - uses: docker://ghcr.io/google/osv-scanner:v2.2.4
        with:
          args: scan source --config .github/osv-scanner.toml --lockfile target/notices/bom.cdx.json
  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        target: [KeysFuzzTest, RecordsFuzzTest, RelayFuzzTest] # Jazzer searches one per JVM
    env:
      COPPICE_DOWNLOAD_JDK: "yes"
      JAZZER_FUZZ: "1"
      MAVEN_ARGS: --batch-mode --no-transfer-progress
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: ./mvnw -pl tests/fuzz -am test -Dcoppice.timeout=1200 -Dtest=${{ matrix.target }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings-${{ matrix.target }}
          path: |
            tests/fuzz/src/test/resources
            tests/fuzz/target/surefire-reports
