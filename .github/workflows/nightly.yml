# Runs .ci/run with ten times the mutants, a fresh seed, and a process for every command of a story.
# To repeat a failure, give Maven the same properties. Jazzer also searches each fuzz target.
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
      properties: -Dcoppice.fuzz.seed=${{ github.run_id }} -Dcoppice.fuzz.scale=10 -Dcoppice.seeds=5 -Dcoppice.processes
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
      - run: ./mvnw -pl tests/fuzz -am test -Dtests.leave-out= -Dtest=${{ matrix.target }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings-${{ matrix.target }}
          path: |
            tests/fuzz/src/test/resources
            tests/fuzz/target/surefire-reports
