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
      # Pulumi's SDK accepts only these major versions.
      - dependency-name: typescript
        update-types: [version-update:semver-major]
      - dependency-name: google-protobuf
        update-types: [version-update:semver-major]
      # The types describe the oldest Node.js that `engines` allows.
      - dependency-name: "@types/node"
        update-types: [version-update:semver-major]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      workflows:
        patterns: ["*"]
