# Versions are pinned, so updates come as pull requests: one for the packages and one for the workflows each month.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: monthly
    # Pulumi's SDKs keep their ranges, because a project's own copy has to fit them.
    versioning-strategy: increase-if-necessary
    groups:
      packages:
        patterns: ["*"]
    ignore:
      # Later versions need more than Node.js 20.
      - dependency-name: light-my-request
      - dependency-name: "@types/node"
        update-types: [version-update:semver-major]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      workflows:
        patterns: ["*"]
