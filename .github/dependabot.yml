version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /scripts/api-docs, /scripts/site, /scripts/registry]
    schedule:
      interval: weekly
    # A release that turns out to be malicious is usually withdrawn within days.
    cooldown:
      default-days: 7
    groups:
      minor:
        update-types: [minor, patch]
    # CONTRIBUTING.md says why, under "Dependencies".
    ignore:
      - dependency-name: js-yaml
        update-types: ['version-update:semver-major']
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ['*']
