name: Toolchains
description: Installs Rust and Go, and restores the caches. The scripts in .ci/ install everything else.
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
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/fencepost/tools
          ~/.cargo/registry
          ~/.m2/repository
        key: ${{ github.job }}-${{ env.PART }}-${{ hashFiles('.ci/*', '**/Cargo.lock', '**/pom.xml') }}
        restore-keys: ${{ github.job }}-${{ env.PART }}-
