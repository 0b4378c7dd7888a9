# Runs .ci/run on each change, and before each release.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      group:
        description: The argument of .ci/run, such as "all"
        type: string
        default: ""
      properties:
        description: More options for Maven
        type: string
        default: ""
permissions:
  contents: read
concurrency:
  group: ci-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true
jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.group && 300 || 60 }}
    # .ci/run installs Debian's packages as root. Tests kill processes, and only an init removes their remains.
    container:
      image: debian:12
      options: --init --shm-size 1g
    env:
      COPPICE_DOWNLOAD_JDK: "yes" # as for people without a JDK
      DEBIAN_FRONTEND: noninteractive
      LANG: C.UTF-8
      MAVEN_ARGS: --batch-mode --no-transfer-progress ${{ inputs.properties }}
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends binutils ca-certificates curl fontconfig git procps
      - uses: actions/checkout@v5
        with: {persist-credentials: false, fetch-depth: 0} # the group "upgrade" builds an old commit
      # The container's user does not own the checkout, so git would refuse to read it.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          # Java takes its home from the user's account, not from HOME.
          path: /root/.m2/repository
          key: maven-${{ hashFiles('pom.xml', '*/pom.xml', '*/*/pom.xml') }}
          restore-keys: maven-
      - uses: azure/setup-helm@v4
      - run: deploy/release/check
      - run: .ci/run ${{ inputs.group }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-reports
          path: |
            target/maven.log
            **/target/surefire-reports
