version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /deploy/release, /test/bench, /test/real/browser, /test/real/clients/testdata/oapi, /test/support/pebble/tool]
    schedule:
      interval: weekly
    # One pull request, because the modules of the tests must follow the main module.
    groups:
      go:
        patterns: ["*"]
    # docs/CONTRIBUTING.md says why.
    ignore:
      - dependency-name: github.com/hashicorp/raft
      - dependency-name: github.com/hashicorp/raft-boltdb/v2
      - dependency-name: github.com/hashicorp/go-metrics
        versions: [">= 0.7.0"]

  - package-ecosystem: npm
    directory: /httpapi/typescript
    schedule:
      interval: monthly
    groups:
      npm:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
