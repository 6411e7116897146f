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

# Runs the step $1, and the step $2 in the CPU time that it leaves idle. The output of $2 comes last.
run_together() {
  local code=0
  BACKGROUND_LOG=$(mktemp)
  # Job control gives the step a process group, which `report` stops if the other step fails.
  set -m
  nice -n 19 ".ci/${0##*/}" "$2" </dev/null >"$BACKGROUND_LOG" 2>&1 &
  BACKGROUND=$!
  set +m
  "step_$1"
  wait "$BACKGROUND" || code=$?
  BACKGROUND=
  cat "$BACKGROUND_LOG"
  rm "$BACKGROUND_LOG"
  return "$code"
}

report() {
  local code=$?
  if [[ $BACKGROUND ]]; then
    kill -- "-$BACKGROUND" 2>/dev/null || true
    rm "$BACKGROUND_LOG"
  fi
  printf '\n%s%-18s %4d s\n' "$TIMES" total "$SECONDS"
  if ((code)); then
    echo "failed in $CURRENT" >&2
  fi
}

# Runs the named steps, or all of STEPS, and stops at the first failure. `A+B` runs two steps together.
run_steps() {
  local name begin
  (($#)) || set -- "${STEPS[@]}"
  for name in "${@%+*}" "${@#*+}"; do
    if ! declare -F "step_$name" >/dev/null; then
      echo "unknown step $name; the steps are: ${STEPS[*]}" >&2
      exit 2
    fi
  done
  TIMES=
  BACKGROUND=
  trap report EXIT
  for CURRENT in "$@"; do
    begin=$SECONDS
    printf '\n==> %s\n' "$CURRENT"
    # Under `if` or `||`, bash would ignore failures inside the step.
    if [[ $CURRENT == *+* ]]; then
      run_together "${CURRENT%+*}" "${CURRENT#*+}"
    else
      "step_$CURRENT"
    fi
    printf -v TIMES '%s%-18s %4d s\n' "$TIMES" "$CURRENT" $((SECONDS - begin))
  done
}
