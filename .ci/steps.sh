# The step runner of `.ci/run` and `.ci/full`. A step is a function named `step_NAME`.

# Each target is built once, so incremental state would only cost time and space.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

step_toolchain() {
  if ! command -v cargo >/dev/null; then
    echo "cargo is missing: install Rust with rustup, see https://rustup.rs" >&2
    return 1
  fi
  # This makes rustup install the pinned toolchain, if automatic installation is enabled.
  if ! { cargo fmt --version && cargo clippy --version; } 2>/dev/null; then
    if ! command -v rustup >/dev/null; then
      echo "rustfmt or clippy is missing, and there is no rustup to fetch them" >&2
      return 1
    fi
    local channel
    channel=$(sed -n 's/^channel = "\(.*\)"$/\1/p' rust-toolchain.toml)
    rustup toolchain install "$channel" --profile minimal --component clippy --component rustfmt
  fi
  cargo --version
  cargo fetch --locked
}

# Lints the library with each of these feature lists, and no other feature.
check_features() {
  local features
  for features; do
    echo "features: ${features:-none}"
    cargo clippy --locked -p akt --no-default-features --features "$features" -- -D warnings
  done
}

report() {
  local code=$?
  printf '\n%s%-10s %4d s\n' "$TIMES" total "$SECONDS"
  if ((code)); then
    echo "failed in $CURRENT" >&2
  fi
}

# Runs the named steps, or all of STEPS, and stops at the first failure.
run_steps() {
  local name begin
  (($#)) || set -- "${STEPS[@]}"
  for name in "$@"; do
    if ! declare -F "step_$name" >/dev/null; then
      echo "unknown step $name; the steps are: ${STEPS[*]}" >&2
      exit 2
    fi
  done
  TIMES=
  trap report EXIT
  for CURRENT in "$@"; do
    begin=$SECONDS
    printf '\n==> %s\n' "$CURRENT"
    # Under `if` or `||`, bash would ignore failures inside the step.
    "step_$CURRENT"
    printf -v TIMES '%s%-10s %4d s\n' "$TIMES" "$CURRENT" $((SECONDS - begin))
  done
}
