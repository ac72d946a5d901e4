# Shows in each pull request what merging it would change in the deployed sites; see docs/review.md.
name: review
on: pull_request
permissions: {}
concurrency:
  group: review-${{ github.event.pull_request.number }}
  cancel-in-progress: true
jobs:
  # This job runs the code of the pull request, so it can only read.
  review:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
    outputs:
      text: ${{ steps.review.outputs.text }}
    steps:
      # The commit that a merge would create. Its first parent is the base branch.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          # The cache would call pnpm before Corepack has provided it.
          package-manager-cache: false
      - name: Review
        id: review
        run: |
          set -o pipefail
          review=$RUNNER_TEMP/review.md
          log=$RUNNER_TEMP/review.log
          code=0
          # The folder in which scaling-lab is installed, unless that is the root.
          [ ! -d infra/.scaling-lab ] || cd infra
          {
            npm ci --include=dev --ignore-scripts --allow-git=all &&
              npx --no scaling-lab review HEAD^1 --output "$review"
          } 2>&1 | tee "$log" || code=$?
          # Exit code 1 means changes. A failed installation or a crash also exits with 1, but writes no review.
          if [ ! -s "$review" ]; then
            code=2
            printf '<!-- npx scaling-lab review -->\n### The review failed\n\n' >"$review"
            tail -c 20000 "$log" | tr '\r' '\n' | sed 's/^/    /' >>"$review"
          fi
          cat "$review" >>"$GITHUB_STEP_SUMMARY"
          echo "text=$(base64 <"$review" | tr -d '\n')" >>"$GITHUB_OUTPUT"
          [ "$code" -le 1 ]

  # A pull request from a fork gets no token that can write. Its review is only in the job summary.
  comment:
    needs: review
    if: >-
      !cancelled() && needs.review.outputs.text != ''
      && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      pull-requests: write
    steps:
      - name: Write or update the comment
        run: |
          set -o pipefail
          body=$RUNNER_TEMP/comment.md
          base64 --decode <<<"$TEXT" >"$body"
          issues=repos/$GITHUB_REPOSITORY/issues
          own='select(.user.login == "github-actions[bot]" and (.body | startswith("<!-- npx scaling-lab review -->")))'
          id=$(gh api --paginate "$issues/$NUMBER/comments" --jq ".[] | $own | .id" | tail -n 1)
          if [ -n "$id" ]; then
            gh api --silent --method PATCH "$issues/comments/$id" --field "body=@$body"
          else
            gh api --silent --method POST "$issues/$NUMBER/comments" --field "body=@$body"
          fi
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.pull_request.number }}
          TEXT: ${{ needs.review.outputs.text }}
