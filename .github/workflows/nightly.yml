# Runs .ci/run with ten times the mutants, a fresh seed, and a process for every command of a story.
# To repeat a failure, give Maven the same properties.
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
