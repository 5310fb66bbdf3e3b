name: Toolchains
description: Installs the toolchains of the Python, Java and Rust clients
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with: { python-version: '3.15' }
    - uses: actions/setup-java@v5
      with: { distribution: temurin, java-version: 25 }
    - name: Maven
      shell: bash
      working-directory: ${{ runner.temp }}
      run: |
        version=3.10.3
        mvn --batch-mode --quiet dependency:copy "-Dartifact=org.apache.maven:apache-maven:$version:tar.gz:bin" -DoutputDirectory=.
        tar -xzf "apache-maven-$version-bin.tar.gz"
        echo "$PWD/apache-maven-$version/bin" >>"$GITHUB_PATH"
    - name: Rust
      shell: bash
      run: rustup toolchain install 1.100 --component clippy,rustfmt && rustup default 1.100
