name: Set up seedstorm
description: Puts seedstorm, a deterministic simulation tester for distributed systems, on the path of a Linux job.
inputs:
  tarball:
    description: >-
      The path or the HTTPS URL of a tarball from tools/package.sh. Without it, the action builds seedstorm once, and
      keeps it in the repository's cache.
    default: ""
runs:
  using: composite
  steps:
    # A branch or a tag can move, so the key is a hash of the source.
    - id: source
      if: inputs.tarball == ''
      shell: bash
      working-directory: ${{ github.action_path }}
      run: |
        hash=$(find Cargo.* crates src scenarios docs/src tools -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum)
        echo "hash=${hash%% *}" >>"$GITHUB_OUTPUT"
    - if: inputs.tarball == ''
      uses: actions/cache@v4
      with:
        path: ${{ runner.temp }}/seedstorm
        key: seedstorm-${{ runner.os }}-${{ runner.arch }}-${{ steps.source.outputs.hash }}
    - shell: bash
      env:
        TARBALL: ${{ inputs.tarball }}
      run: '"$GITHUB_ACTION_PATH/tools/install_action.sh" "$RUNNER_TEMP/seedstorm" "$TARBALL"'
