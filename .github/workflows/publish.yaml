# When a person publishes the draft of a release: uploads its files to the registries (CONTRIBUTING.md).
# Each registry has its own job, so that a failed upload can be rerun alone.
name: Publish
on:
  release:
    types: [published]
permissions: {}
defaults:
  run: { shell: bash }
env:
  REGISTRY: ghcr.io
jobs:
  verify:
    name: Verify the provenance
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      attestations: read
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    outputs:
      registries: ${{ steps.manifest.outputs.registries }}
    steps:
      - run: gh release download "$GITHUB_REF_NAME" --pattern '*.tgz' --pattern '*.whl' --pattern '*.tar' --pattern 'samsa-junit-*'
      - run: for file in samsa*; do gh attestation verify "$file" --repo "$GH_REPO" --source-digest "$GITHUB_SHA"; done
      - id: manifest
        run: tar -xOf samsa-kafka-*.tgz package/package.json | jq --raw-output '"registries=\(.optionalRegistries)"' >> "$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v7
        with: { name: verified, path: samsa* }

  npm:
    needs: verify
    runs-on: ubuntu-24.04
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with: { name: verified }
      - uses: actions/setup-node@v5
        with: { node-version: 26, registry-url: 'https://registry.npmjs.org' }
      # This workflow is the package's trusted publisher, so it needs no token.
      - run: npm publish "./samsa-kafka-${GITHUB_REF_NAME#v}.tgz" --provenance --access public

  pypi:
    name: PyPI
    if: fromJSON(needs.verify.outputs.registries).pypi
    needs: verify
    runs-on: ubuntu-24.04
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with: { name: verified }
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  ghcr:
    name: Image and chart
    needs: verify
    runs-on: ubuntu-24.04
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with: { name: verified }
      - uses: azure/setup-helm@v5
        with: { version: v4.2.0 }
      - run: sudo apt-get update && sudo apt-get install --yes buildah skopeo
      - name: Log in
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$TOKEN"
        env: { TOKEN: '${{ github.token }}' }
      # The format is Docker's, because the OCI format has no health checks.
      - name: Push the image for each released architecture
        run: |
          buildah manifest create images
          for file in samsa-image-linux-*.tar; do buildah manifest add images "docker-archive:$file"; done
          for name in "samsa:${GITHUB_REF_NAME#v}" samsa:latest samsa-testcontainers:8.0.0; do
            buildah manifest push --all --format v2s2 images "docker://$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/$name"
          done
      - name: Push the chart
        run: helm push "samsa-chart-${GITHUB_REF_NAME#v}.tgz" "oci://$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Check that anyone can pull them
        run: |
          status=0
          for name in samsa samsa-testcontainers charts/samsa; do
            if ! skopeo list-tags --no-creds "docker://$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/$name"; then
              echo "::error::The package $name is not public. Change its visibility in its settings on GitHub."
              status=1
            fi
          done
          exit "$status"

  maven:
    name: Maven Central
    if: fromJSON(needs.verify.outputs.registries).maven
    needs: verify
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      PORTAL: https://central.sonatype.com/api/v1/publisher
    steps:
      - uses: actions/download-artifact@v8
        with: { name: verified }
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends curl gnupg jq zip
      - name: Sign the files
        run: |
          gpg --batch --import <<<"${MAVEN_GPG_KEY:?add this repository secret, as described in CONTRIBUTING.md}"
          group=$(grep --max-count=1 --only-matching --perl-regexp '(?<=<groupId>)[^<]+' samsa-junit-*.pom)
          directory=${group//.//}/samsa-junit/${GITHUB_REF_NAME#v}
          mkdir -p "$directory"
          cp samsa-junit-* "$directory"
          for file in "$directory"/*; do
            gpg --batch --armor --detach-sign "$file"
            for sum in md5 sha1; do "${sum}sum" "$file" | cut -d ' ' -f 1 > "$file.$sum"; done
          done
          zip bundle.zip "$directory"/*
        env: { MAVEN_GPG_KEY: '${{ secrets.MAVEN_GPG_KEY }}' }
      - name: Upload them, and wait for validation
        run: |
          token=$(printf %s "${MAVEN_TOKEN:?add this repository secret, as described in CONTRIBUTING.md}" | base64 --wrap=0)
          post() { curl --silent --show-error --fail --request POST --header "Authorization: Bearer $token" "$@"; }
          id=$(post --form bundle=@bundle.zip "$PORTAL/upload?publishingType=AUTOMATIC")
          while sleep 10; do
            post --retry 5 --output status.json "$PORTAL/status?id=$id"
            case $(jq --raw-output .deploymentState status.json) in
              PUBLISHING | PUBLISHED) break ;;
              FAILED) jq .errors status.json; exit 1 ;;
            esac
          done
        env: { MAVEN_TOKEN: '${{ secrets.MAVEN_TOKEN }}' }

  # By default, GitHub Pages accepts deployments from main but not from a tag, so this job starts a separate run.
  site:
    name: Website
    needs: npm
    runs-on: ubuntu-24.04
    permissions:
      actions: write
    steps:
      - run: gh workflow run site.yaml --repo "$GITHUB_REPOSITORY" --ref main
        env: { GH_TOKEN: '${{ github.token }}' }
