# Publishes a release when a version tag is pushed. See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    with: { options: --all --offset 0 }

  # Builds every artifact first, so that a build error cannot leave a release half published.
  dry-run:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: ./.github/actions/toolchains
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - run: npm ci
      - run: npm run release -- --strict

  # One job for each registry, so that a failed upload can be retried separately.
  publish:
    needs: [ci, dry-run]
    strategy:
      fail-fast: false
      matrix:
        target: [npm, pypi, crates, maven, image, chart]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    environment: release
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: ./.github/actions/toolchains
      - run: npm ci
      - if: matrix.target == 'npm'
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          npm run release -- --publish npm npm-client
      - if: matrix.target == 'pypi'
        env:
          TWINE_USERNAME: __token__
          TWINE_PASSWORD: ${{ secrets.PYPI_TOKEN }}
        run: npm run release -- --publish pypi
      - if: matrix.target == 'crates'
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
        run: npm run release -- --publish crates
      - if: matrix.target == 'maven'
        uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
          server-id: central
          server-username: MAVEN_USERNAME
          server-password: MAVEN_PASSWORD
          gpg-private-key: ${{ secrets.MAVEN_GPG_KEY }}
      - if: matrix.target == 'maven'
        env:
          MAVEN_USERNAME: ${{ secrets.MAVEN_USERNAME }}
          MAVEN_PASSWORD: ${{ secrets.MAVEN_PASSWORD }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}
        run: npm run release -- --publish maven
      - if: matrix.target == 'image'
        uses: docker/setup-qemu-action@v3
      - if: matrix.target == 'image'
        uses: docker/setup-buildx-action@v3
      - if: matrix.target == 'image' || matrix.target == 'chart'
        uses: docker/login-action@v3
        with:
          registry: ${{ vars.IMAGE_REGISTRY }}
          username: ${{ secrets.IMAGE_USERNAME }}
          password: ${{ secrets.IMAGE_PASSWORD }}
      - if: matrix.target == 'image'
        env:
          THEMIS_IMAGE: ${{ vars.THEMIS_IMAGE }}
        run: npm run release -- --publish image
      - if: matrix.target == 'chart'
        env:
          THEMIS_CHARTS: ${{ vars.THEMIS_CHARTS }}
        run: npm run release -- --publish chart

  # Creates the release on GitHub, with the changelog and the documentation site.
  announce:
    needs: publish
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - env:
          GH_TOKEN: ${{ github.token }}
        run: npm run release -- --publish docs
