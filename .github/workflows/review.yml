# Shows in the summary of each pull request what it would change in a deployed lab (`npm run review`).
name: review
on: pull_request
permissions:
  contents: read
concurrency:
  group: review-${{ github.event.pull_request.number }}
  cancel-in-progress: true
jobs:
  review:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          ref: ${{ github.event.pull_request.head.sha }}
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Review
        run: |
          set -o pipefail
          review=$RUNNER_TEMP/review.md
          log=$RUNNER_TEMP/review.log
          code=0
          npm run review -- "$BASE" --output "$review" 2>&1 | tee "$log" || code=$?
          # Exit code 1 means differences. A failed installation or a crash also exits with 1, but writes no review.
          if [ "$code" -gt 1 ] || [ ! -s "$review" ]; then
            printf '### The review failed\n\n' >>"$GITHUB_STEP_SUMMARY"
            sed 's/^/    /' "$log" >>"$GITHUB_STEP_SUMMARY"
            exit 1
          fi
          cat "$review" >>"$GITHUB_STEP_SUMMARY"
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
