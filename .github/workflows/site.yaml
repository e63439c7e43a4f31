# Builds and checks the website. When started by hand or by the Publish workflow, it also deploys it to GitHub Pages.
name: Site
on:
  push:
    branches: [main]
  pull_request:
    paths: ['docs/**', 'scripts/site**']
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - run: npm run test:compat -- site
  deploy:
    if: github.event_name == 'workflow_dispatch'
    needs: check
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - id: pages
        uses: actions/configure-pages@v6
      - run: npm run docs:build
        env:
          SITE_URL: ${{ steps.pages.outputs.base_url }}
      - uses: actions/upload-pages-artifact@v5
        with: { path: .cache/site/dist }
      - id: deployment
        uses: actions/deploy-pages@v5
