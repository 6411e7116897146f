# shellcheck shell=bash
# Builds and runs container images with Docker or, where no Docker engine runs, with buildah as root.
# `AKT_IMAGE_BUILDER` chooses one of the two.
#
# buildah pulls nothing. Its base images are stand-ins for the official ones: a minimal Debian, and the
# same with a C compiler and this machine's Rust toolchain, cargo settings and trusted certificates.

# A store of its own keeps the stand-ins away from the user's images. TMPDIR holds the cache mounts.
BUILDAH=(
  env TMPDIR="$TOOLS/images/tmp" BUILDAH_ISOLATION=chroot BUILDAH_FORMAT=docker
  buildah --root "$TOOLS/images/store" --runroot "$TOOLS/images/run"
)

# create_base_images FOLDER BUILD_IMAGE RUNTIME_IMAGE
create_base_images() {
  local container
  mkdir -p "$1/tmp"
  debootstrap --variant=minbase bookworm "$1/debian" >/dev/null
  container=$("${BUILDAH[@]}" from scratch)
  "${BUILDAH[@]}" add --quiet "$container" "$1/debian" /
  rm -rf --one-file-system "$1/debian"
  "${BUILDAH[@]}" config --env PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
  "${BUILDAH[@]}" commit --quiet "$container" "$3" >/dev/null

  "${BUILDAH[@]}" run "$container" apt-get install -qq -y --no-install-recommends gcc libc6-dev >/dev/null
  "${BUILDAH[@]}" copy --quiet "$container" /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
  "${BUILDAH[@]}" config --env PATH=/opt/rust/bin:/usr/bin:/bin --env CARGO_HOME=/usr/local/cargo "$container"
  "${BUILDAH[@]}" commit --quiet --rm "$container" "$2" >/dev/null
}

# prepare_builder DOCKERFILE
prepare_builder() {
  local bases
  if [[ -z ${AKT_IMAGE_BUILDER:-} ]]; then
    if docker info &>/dev/null; then AKT_IMAGE_BUILDER=docker; else AKT_IMAGE_BUILDER=buildah; fi
  fi
  if [[ $AKT_IMAGE_BUILDER == buildah ]]; then
    ((EUID == 0)) || fail "building an image needs a Docker engine, or root for debootstrap"
    need buildah
    mapfile -t bases < <(awk '$1 == "FROM" { print $2 }' "$1")
    install_once images create_base_images "${bases[@]}"
    "${BUILDAH[@]}" rm --all >/dev/null
    "${BUILDAH[@]}" rmi --prune >/dev/null
  fi
}

# build_image NAME ARGUMENT...
build_image() {
  local settings=${CARGO_HOME:-$HOME/.cargo}/config.toml volumes
  if [[ $AKT_IMAGE_BUILDER == docker ]]; then
    docker build --tag "$@"
  else
    volumes=(--volume "$(rustc --print sysroot):/opt/rust:ro")
    [[ ! -e $settings ]] || volumes+=(--volume "$settings:/usr/local/cargo/config.toml:ro")
    "${BUILDAH[@]}" build --pull-never "${volumes[@]}" --tag "$@"
  fi
}

# exec_image NAME [OPTION]...: replaces this shell with the image's entry point, which runs as the image's
# user on the host's network.
exec_image() {
  local container entry_point
  if [[ $AKT_IMAGE_BUILDER == docker ]]; then
    exec docker run --rm --network host "${@:2}" "$1"
  fi
  container=$("${BUILDAH[@]}" from --pull-never "$1")
  # `buildah run` ignores the entry point.
  mapfile -t entry_point < <("${BUILDAH[@]}" inspect --format '{{range .Docker.Config.Entrypoint}}{{println .}}{{end}}' "$container" | grep .)
  exec "${BUILDAH[@]}" run "${@:2}" "$container" -- "${entry_point[@]}"
}

# terminate_container PID: sends SIGTERM to the entry point that `exec_image` has started in that process.
terminate_container() {
  local process=$1
  # Docker passes the signal on. buildah would kill the entry point, which descends from its helpers.
  while [[ $(ps -o comm= -p "$process") == *buildah* ]]; do
    process=$(pgrep --newest --parent "$process") || return 1
  done
  kill -TERM "$process"
}

# run_in_image NAME PROGRAM [ARGUMENT]...: runs another program of the image, on the host's network.
run_in_image() {
  if [[ $AKT_IMAGE_BUILDER == docker ]]; then
    docker run --rm --network host --entrypoint "$2" "$1" "${@:3}"
  else
    "${BUILDAH[@]}" run "$("${BUILDAH[@]}" from --pull-never "$1")" -- "${@:2}"
  fi
}
