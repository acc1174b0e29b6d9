name: Toolchains
description: Installs the languages' toolchains, and restores the caches. The scripts in .ci/ install everything else.
runs:
  using: composite
  steps:
    - name: Install the minimum supported Rust version
      shell: bash
      run: |
        version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
        rustup toolchain install "$version" --profile minimal --component clippy,rustfmt
        rustup default "$version"
    - name: Let the scripts install system packages
      shell: bash
      run: echo FENCEPOST_SUDO=1 >>"$GITHUB_ENV"
    - name: Allow the user namespaces of the `hosts` tests, which Ubuntu restricts
      shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
    - uses: actions/setup-go@v6
      with:
        go-version-file: tests/clients/franz-go/go.mod
        cache-dependency-path: tests/clients/**/go.sum
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - name: Install Maven
      shell: bash
      run: |
        version=3.10.3
        curl -fsSL "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$version/apache-maven-$version-bin.tar.gz" |
          tar -xz -C "$RUNNER_TEMP"
        echo "$RUNNER_TEMP/apache-maven-$version/bin" >>"$GITHUB_PATH"
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: actions/setup-node@v6
      with:
        node-version: "26"
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/fencepost/tools
          ~/.cargo/registry
          ~/.m2/repository
        key: ${{ github.job }}-${{ env.PART }}-${{ hashFiles('.ci/*', '**/Cargo.lock', '**/pom.xml') }}
        restore-keys: ${{ github.job }}-${{ env.PART }}-
