version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule: {interval: weekly}
    groups:
      patches:
        update-types: [patch]
    ignore:
      - dependency-name: org.rocksdb:rocksdbjni # must be the version of kafka-streams
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
  - package-ecosystem: npm
    directory: /docs/.vitepress
    schedule: {interval: monthly}
