# Publishes a release on npm, with provenance. A maintainer starts it on the tag of the release.
name: publish

on:
  workflow_dispatch:
    inputs:
      real:
        description: Publish for real, instead of a dry run
        type: boolean
        default: false

permissions:
  contents: read

concurrency: publish

jobs:
  verify:
    uses: ./.github/workflows/verify.yml

  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - name: Check that this is the tag of the version
        run: |
          tag="v$(node -p "require('./package.json').version")"
          [ "$GITHUB_REF" = "refs/tags/$tag" ] || { echo "Start this workflow on the tag $tag"; exit 1; }
      - run: npm run pack -- dist/packs
        env:
          REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
          REPOSITORY_REF: ${{ github.ref_name }}
      - uses: actions/upload-artifact@v7
        with:
          name: packs
          path: dist/packs

  # Only this job may publish, and it runs no code of the project or of its dependencies.
  publish:
    needs: [verify, pack]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packs
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - name: Sign in to npm's default registry
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
      - run: npm publish ./holdfast-*.tgz --provenance --access public --dry-run="$DRY_RUN"
        env:
          DRY_RUN: ${{ !inputs.real }}
