name: Long checks

on:
  # Weekly, because its jobs take over twelve hours together.
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: .ci/nightly --list | jq -Rnr '"parts=\([inputs])"' >>"$GITHUB_OUTPUT"

  nightly:
    needs: list
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    env:
      PART: ${{ matrix.part }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade part builds earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      # At full scale, several parts would exceed the time limit. .ci/release.md has their durations at this one.
      - if: matrix.part != 'packages'
        run: FENCEPOST_PERCENT=$(.ci/release --percent "$PART") .ci/nightly "$PART"
      # Only the full scale tests the production build, which fits into the limit.
      - if: matrix.part == 'packages'
        run: .ci/nightly packages
