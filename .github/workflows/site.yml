# Publishes the docs. In the repository's settings, the source of Pages must be "GitHub Actions".
name: site
on:
  push:
    branches: [main]
  workflow_dispatch:
concurrency: site
jobs:
  build:
    runs-on: ubuntu-24.04
    permissions: {contents: read, pages: read}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/configure-pages@v5
        id: pages
      - run: npm ci --ignore-scripts && npm run build
        working-directory: docs/.vitepress
        env:
          SITE_PATH: ${{ steps.pages.outputs.base_path }}
          SITE_SOURCES: ${{ github.server_url }}/${{ github.repository }}/tree/${{ github.sha }}/
      - uses: actions/upload-pages-artifact@v4
        with: {path: target/site}

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {pages: write, id-token: write}
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v4
        id: pages
