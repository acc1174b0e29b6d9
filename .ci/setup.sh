# shellcheck shell=bash
# Installs tools that are absent. Sourced by the other scripts, from the repository's root.
# Rust, Go, Java, Maven, Python and Node.js must be there already: Debian's versions are too old.

tools=${XDG_CACHE_HOME:-$HOME/.cache}/fencepost/tools

has() {
    command -v "$1" >/dev/null
}

# Stops with a list of the packages, unless this user may install them. sudo is never called without permission.
may_install() {
    if ! has apt-get; then
        echo "install your system's equivalent of these Debian packages: $*" >&2
        exit 1
    elif [ "$(id -u)" != 0 ] && [ "${FENCEPOST_SUDO-}" != 1 ]; then
        echo "install these packages, or set FENCEPOST_SUDO=1 to let this script call sudo: $*" >&2
        exit 1
    fi
}

apt_install() {
    may_install "$@"
    local as_root=(env DEBIAN_FRONTEND=noninteractive)
    [ "$(id -u)" = 0 ] || as_root=(sudo "${as_root[@]}")
    "${as_root[@]}" apt-get update -qq
    "${as_root[@]}" apt-get install -y -qq --no-install-recommends "$@"
}

need_java() {
    tests/clients/install --runtimes java >&2
}

need_python() {
    tests/clients/install --runtimes python >&2
}

need_runtimes() {
    tests/clients/install --runtimes java python node >&2
}

need_browser() {
    if [ -n "${CHROMIUM-}" ] || has chromium-headless-shell || has chromium || has google-chrome; then
        return
    elif grep -qsx ID=ubuntu /etc/os-release; then
        # Ubuntu has Chromium as a snap only.
        may_install chromium
        tests/clients/install browser
        (cd tests/browser && npx --no-install playwright-core install --with-deps chromium)
        CHROMIUM=$(cd tests/browser && node -p 'require("playwright-core").chromium.executablePath()')
        export CHROMIUM
    else
        apt_install chromium-headless-shell fonts-liberation
    fi
}

# need_tool NAME VERSION: puts it on PATH, as conda-forge's binary if micromamba can fetch one, else built from source.
need_tool() {
    local prefix=$tools/$1-$2
    PATH=$prefix/bin:$PATH
    if [ -x "$prefix/bin/$1" ]; then
        return
    elif has micromamba && micromamba create -q -y -p "$prefix" -c conda-forge "$1=$2"; then
        return
    fi
    case $1 in
    actionlint) GOBIN=$prefix/bin go install "github.com/rhysd/actionlint/cmd/actionlint@v$2" ;;
    # These tools mostly wait for cargo, so optimizing them would only lengthen the build.
    *) CARGO_PROFILE_DEV_DEBUG=false cargo install --debug --locked --root "$prefix" "$1@$2" ;;
    esac
}

need_cargo_deny() {
    need_tool cargo-deny 0.22.3
}

# Puts the LLVM tools that read rustc's coverage format on PATH.
need_llvm_tools() {
    local version prefix
    version=$(rustc -vV | sed -n 's/^LLVM version: //p')
    prefix=$tools/llvm-tools-$version
    if [ -x "$prefix/bin/llvm-cov" ] || { has micromamba && micromamba create -q -y -p "$prefix" -c conda-forge "llvm-tools=$version"; }; then
        PATH=$prefix/bin:$PATH
    else
        rustup component add llvm-tools
        PATH=$(rustc --print target-libdir)/../bin:$PATH
    fi
}
