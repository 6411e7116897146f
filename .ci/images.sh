# shellcheck shell=bash
# Builds and runs container images with Docker or, where no Docker engine runs, with buildah as root.
# `AKT_IMAGE_BUILDER` chooses one of the two.
#
# buildah pulls nothing. Its base images are stand-ins for the official ones: a minimal Debian, and the
# same with a C compiler and this machine's Rust toolchain.

# A store of its own keeps the stand-ins away from the user's images. TMPDIR holds the cache mounts.
private_buildah() {
  TMPDIR=$TOOLS/images/tmp BUILDAH_ISOLATION=chroot BUILDAH_FORMAT=docker \
    buildah --root "$TOOLS/images/store" --runroot "$TOOLS/images/run" "$@"
}

# create_base_images FOLDER BUILD_IMAGE RUNTIME_IMAGE
create_base_images() {
  local container
  mkdir -p "$1/tmp"
  debootstrap --variant=minbase bookworm "$1/debian" >/dev/null
  container=$(private_buildah from scratch)
  private_buildah add --quiet "$container" "$1/debian" /
  rm -rf --one-file-system "$1/debian"
  private_buildah config --env PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
  private_buildah commit --quiet "$container" "$3"

  private_buildah run "$container" apt-get install -qq -y --no-install-recommends gcc libc6-dev >/dev/null
  private_buildah copy --quiet "$container" /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
  private_buildah config --env PATH=/opt/rust/bin:/usr/bin:/bin --env CARGO_HOME=/usr/local/cargo "$container"
  private_buildah commit --quiet --rm "$container" "$2"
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
    private_buildah rm --all >/dev/null
    private_buildah rmi --prune >/dev/null
  fi
}

# build_image NAME ARGUMENT...
build_image() {
  if [[ $AKT_IMAGE_BUILDER == docker ]]; then
    docker build --tag "$@"
  else
    private_buildah build --pull-never --volume "$(rustc --print sysroot):/opt/rust:ro" --tag "$@"
  fi
}

# run_image NAME [OPTION]...: runs the image's entry point as the image's user, on the host's network.
run_image() {
  local container entry_point
  if [[ $AKT_IMAGE_BUILDER == docker ]]; then
    docker run --rm --network host "${@:2}" "$1"
  else
    container=$(private_buildah from --pull-never "$1")
    # `buildah run` ignores the entry point.
    mapfile -t entry_point < <(private_buildah inspect --format '{{range .Docker.Config.Entrypoint}}{{println .}}{{end}}' "$container")
    private_buildah run "${@:2}" "$container" -- "${entry_point[@]}"
  fi
}
