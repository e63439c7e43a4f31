name: Prepare a rehearsal
description: Makes the edits of `npm version` in the checkout, so that a rehearsal checks what the tag will contain.
inputs:
  version:
    description: The version to rehearse. If it is empty, nothing changes.
runs:
  using: composite
  steps:
    - if: inputs.version != ''
      run: npm version "$VERSION" --no-git-tag-version
      shell: bash
      env: { VERSION: '${{ inputs.version }}' }
