# Bundled libraries reach users only through a release of Samsa (ADR 0049), so they must be kept current here.
# The clients in compat-tests/ are updated by hand, because the suites depend on the behaviour of their versions.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      # koffi and its platform binaries must have the same version, even across a major update.
      koffi:
        patterns: [koffi, '@koromix/*']
      libraries:
        patterns: ['*']
        exclude-patterns: [koffi, '@koromix/*']
        update-types: [minor, patch]
      security:
        applies-to: security-updates
        patterns: ['*']
    ignore:
      # The types follow the oldest Node version that Samsa supports.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']

  # The Node runtime inside the executables and the image stays on its line (ADR 0050).
  - package-ecosystem: npm
    directory: /scripts/release/node
    schedule: { interval: weekly }
    groups:
      node:
        patterns: ['*']
    ignore:
      - dependency-name: '*'
        update-types: ['version-update:semver-major']

  - package-ecosystem: npm
    directories: [/scripts/release/tools, /docs/.vitepress]
    schedule: { interval: monthly }
    groups:
      build-tools:
        patterns: ['*']

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule: { interval: monthly }
    groups:
      actions:
        patterns: ['*']
