# shellcheck shell=bash
# Installs the programs that the checks need. A tool that cannot be installed fails the check.

TOOLS=${XDG_CACHE_HOME:-$HOME/.cache}/akt

# What `.ci/services` needs for all of its tests.
# shellcheck disable=SC2034
SERVICES=(postgres discovery mongodb http prometheus)

# Prints `PROGRAM:PACKAGE` for each program of a tool that comes from Debian.
debian_programs() {
  case $1 in
    # The outage tests start their own PostgreSQL, and drop its packets.
    postgres) echo initdb:postgresql pgbouncer:pgbouncer ip:iproute2 nft:nftables curl:curl openssl:openssl ps:procps ;;
    discovery) echo curl:curl dnsmasq:dnsmasq-base etcd:etcd-server etcdctl:etcd-client ip:iproute2 nats-server:nats-server ;;
    http) echo chromium:chromium chromedriver:chromium-driver nginx:nginx ensurepip:python3-venv ;;
    prometheus) echo prometheus:prometheus promtool:prometheus ;;
    network) echo ip:iproute2 nft:nftables ;;
    kafka) echo java:default-jre-headless mvn:maven ;;
    wrk) echo wrk:wrk curl:curl ip:iproute2 ;;
    valgrind) echo valgrind:valgrind ;;
    recipes) echo python3:python3 openssl:openssl ;;
    site) echo python3:python3 ;;
    buildah) echo buildah:buildah debootstrap:debootstrap pgrep:procps ;;
    mingw) echo x86_64-w64-mingw32-gcc:gcc-mingw-w64-x86-64-win32 ;;
    wine) echo wine:wine wine64:wine64 ;;
    arm) echo aarch64-linux-gnu-gcc:gcc-aarch64-linux-gnu arm-libc:libc6-dev-arm64-cross qemu-aarch64:qemu-user ip:iproute2 ;;
  esac
}

is_installed() {
  case $1 in
    initdb) compgen -G '/usr/lib/postgresql/*/bin/initdb' ;;
    ensurepip) python3 -c 'import ensurepip' ;;
    wine64) [[ -e /usr/lib/wine/wine64 ]] ;;
    arm-libc) [[ -e /usr/aarch64-linux-gnu/include/stdio.h ]] ;;
    *) command -v "$1" ;;
  esac >/dev/null 2>&1
}

# Installs the missing Debian packages of these tools with one call of apt.
install_packages() {
  local tool entry
  local packages=()
  # In a session of its own, dpkg survives when a failed step stops the others. An interrupted dpkg
  # would need repair by hand.
  local apt=(setsid -w env DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=600)
  for tool; do
    for entry in $(debian_programs "$tool"); do
      is_installed "${entry%:*}" || packages+=("${entry#*:}")
    done
  done
  ((${#packages[@]})) || return 0
  # A background step cannot ask for a password.
  ((EUID == 0)) || apt=(sudo --non-interactive "${apt[@]}")
  if ! { "${apt[@]}" update && "${apt[@]}" install -y --no-install-recommends "${packages[@]}"; }; then
    echo "some programs are missing; run: sudo apt-get install ${packages[*]}" >&2
    return 1
  fi
}

# install_once FOLDER COMMAND...: runs a command that fills a folder of the cache, unless the same
# command has already finished there.
install_once() {
  local folder=$TOOLS/$1
  shift
  [[ $(cat "$folder/.installed" 2>/dev/null) != "$*" ]] || return 0
  rm -rf "$folder"
  "$1" "$folder" "${@:2}"
  echo "$*" >"$folder/.installed"
}

from_conda() {
  if ! command -v micromamba >/dev/null; then
    echo "micromamba is missing: install it, so that it can fetch ${*:2}" >&2
    return 1
  fi
  micromamba create -q -y -p "$1" -c conda-forge "${@:2}"
}

from_pypi() {
  python3 -m venv "$1"
  "$1/bin/pip" install -q --no-compile "${@:2}"
}

from_npm() {
  npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$@"
}

# An optimized build of a tool takes longer than it saves.
from_crates_io() {
  cargo install --quiet --locked --debug --config profile.dev.debug=false --target-dir "$1/build" --root "$@"
  rm -rf "$1/build"
}

# Checks for the files, because rustup reports the component as installed even if a container image
# omits them.
has_rust_src() {
  [[ -e $(rustc --print sysroot)/lib/rustlib/src/rust/library/Cargo.lock ]]
}

has_rust_analyzer() {
  rust-analyzer --version >/dev/null 2>&1
}

# install_component NAME CHECK
install_component() {
  "$2" || { rustup component add "$1" && "$2"; } || {
    echo "$1 is missing from the toolchain; run: rustup component add $1" >&2
    return 1
  }
}

# copy_toolchain FOLDER VERSION: copies the active toolchain, and adds the sources of its library.
copy_toolchain() {
  from_conda "$1/sources" --no-deps "rust-src=$2"
  cp -a --reflink=auto "$(rustc --print sysroot)"/{bin,lib} "$1"
  rm -rf "$1/lib/rustlib/src"
  mv "$1/sources/lib/rustlib/src" "$1/lib/rustlib"
  rm -rf "$1/sources"
}

# build_standard_library FOLDER TARGET: builds it with the copy of the toolchain that contains FOLDER.
build_standard_library() {
  local build=$1/build object
  mkdir -p "$1/lib" "$build/src"
  touch "$build/src/lib.rs"
  printf '[package]\nname = "empty"\nedition = "2024"\n[profile.release]\nopt-level = 1\n[workspace]\n' >"$build/Cargo.toml"
  RUSTC_BOOTSTRAP=1 RUSTFLAGS='' cargo build --quiet --release -Zbuild-std=std,panic_unwind,test --target "$2" \
    --manifest-path "$build/Cargo.toml" --target-dir "$build"
  find "$build/$2" \( -name '*.rlib' -o -name '*.rmeta' \) ! -name 'libempty*' -exec mv -t "$1/lib" {} +
  rm -rf "$build"
  if [[ $2 == *-windows-gnu ]]; then
    for object in rsbegin rsend; do
      RUSTC_BOOTSTRAP=1 rustc --target "$2" --emit obj -o "$1/lib/$object.o" "$1/../src/rust/library/rtstartup/$object.rs"
    done
  fi
}

# Makes `cargo --target TARGET` work in this shell. Where rustup cannot download the target's standard
# library, it is built from conda-forge's sources, because conda-forge's own builds lack these targets
# for the pinned compiler.
need_target() {
  local version
  rustup target add "$1" 2>/dev/null && return
  version=$(rustc --version | cut -d ' ' -f 2)
  mkdir -p "$TOOLS"
  install_once "toolchain-$version" copy_toolchain "$version"
  export PATH=$TOOLS/toolchain-$version/bin:$PATH
  install_once "toolchain-$version/lib/rustlib/$1" build_standard_library "$1"
}

# Installs the part of a tool that does not come from Debian.
install_tool() {
  case $1 in
    discovery)
      hash consul kube-apiserver 2>/dev/null || install_once servers from_conda --no-deps consul=1.7 kubernetes-server=1.34
      ;;
    mongodb) install_once mongodb from_conda mongodb=8.0 ;;
    site) install_once site from_conda mdbook=0.5.2 mdbook-mermaid=0.17.0 lychee=0.23.0 ;;
    http)
      install_once python from_pypi schemathesis==4.32.5 openapi-python-client==0.29.1
      if ! hash npm 2>/dev/null || ! node -e WebSocket 2>/dev/null; then
        install_once node/runtime from_conda nodejs=26
        hash -r
      fi
      # A test compares the compiler's output with a checked-in file, so the version is exact.
      install_once node/tools from_npm typescript@7.1.2
      install_once node/frameworks from_npm react@19.3.1 react-dom@19.3.1 svelte@5.66.0 esbuild@0.28.2
      ;;
    cargo-hack) command -v cargo-hack >/dev/null || install_once cargo-hack from_crates_io cargo-hack@0.6.46 ;;
    template)
      install_once compose from_conda docker-compose
      install_once cargo-generate from_crates_io cargo-generate@0.23.5
      ;;
    zig) install_once zig from_conda zig=0.13 ;;
    rust-src) install_component rust-src has_rust_src ;;
    rust-analyzer) install_component rust-analyzer has_rust_analyzer ;;
    *)
      if [[ -z $(debian_programs "$1") ]]; then
        echo "there is no tool $1 in .ci/lib/tools.sh" >&2
        return 2
      fi
      ;;
  esac
}

# Installs these tools if they are missing, and adds their programs to PATH.
need() {
  export PATH=$TOOLS/servers/bin:$TOOLS/node/tools/node_modules/.bin:$TOOLS/node/runtime/bin:$PATH:$TOOLS/cargo-hack/bin:/usr/sbin
  PATH+=:$TOOLS/cargo-generate/bin:$TOOLS/compose/bin
  mkdir -p "$TOOLS"
  (
    # A step waits here for a background step that is still installing its tools.
    flock 9
    # A server that apt starts must not inherit the lock.
    {
      install_packages "$@"
      for tool; do
        install_tool "$tool"
      done
    } 9>&-
  ) 9>"$TOOLS/lock"
}
