# shellcheck shell=bash
# The step runner of the scripts in `.ci` and of `benches/all`. A step is a function named `step_NAME`.
#
# A script lists its steps in STEPS. `A,B+C,D` runs A and then B, and beside them C and then D at
# the lowest priority. A background step must not build in the main target directory, because it
# would hold the lock that the other steps need.
#
# BUDGETS has a line `NAME WALL CPU` for each step and for `total`, in minutes or `-` for no budget.
# Exceeding a budget is reported, but is no failure.

source .ci/lib/tools.sh
source .ci/lib/compiler.sh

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

# Moves the rest of the step to the target directory of the lints, which run in the background.
use_lint_directory() {
  export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-target}/lint
}

# record NAME STATUS SECONDS: appends a row to the log of times. Call it in the shell that ran the step.
record() {
  local file=$RECORDS/$1.cpu
  # The second line has the user and system time of all processes that this shell has waited for.
  # In a pipeline, `times` would run in a new shell and print zeros.
  times >"$file"
  LC_ALL=C awk -F '[ms.,]' -v row="$*" 'NR == 2 { print row, $1 * 60 + $2 + $3 / 1000 + $4 * 60 + $5 + $6 / 1000 }' \
    "$file" >>"$RECORDS/times"
}

# Runs a step in a shell of its own, whose children are the processes of this step alone.
run_step() (
  printf '\n==> %s\n' "$1"
  # shellcheck disable=SC2064 # The name and the start are those of now.
  trap "record $1 \$? \$((SECONDS - $SECONDS))" EXIT
  # Under `if` or `||`, bash would ignore failures inside the step.
  "step_$1"
)

# Runs the steps in order at the lowest priority, and keeps their output for `join_background`.
start_background() {
  local name
  # Job control gives them a process group, which `report` stops if another step fails.
  set -m
  (
    renice -n 19 -p "$BASHPID" >/dev/null
    for name; do
      run_step "$name"
    done
  ) </dev/null >"$RECORDS/output" 2>&1 &
  BACKGROUND=$!
  set +m
}

has_background_ended() {
  [[ $BACKGROUND ]] && ! kill -0 "$BACKGROUND" 2>/dev/null
}

# Waits for the background steps, prints their output, and returns their status.
join_background() {
  local code=0
  wait "$BACKGROUND" || code=$?
  BACKGROUND=
  cat "$RECORDS/output"
  return "$code"
}

run_group() {
  local name names
  if [[ $1 == *+* ]]; then
    IFS=, read -ra names <<<"${1#*+}"
    start_background "${names[@]}"
  fi
  IFS=, read -ra names <<<"${1%+*}"
  for name in "${names[@]}"; do
    if has_background_ended; then
      join_background
    fi
    run_step "$name"
  done
  if [[ $BACKGROUND ]]; then
    join_background
  fi
}

print_times() {
  BUDGETS=${BUDGETS:-} LC_ALL=C awk -v elapsed="$SECONDS" '
    function clock(seconds) {
      seconds = int(seconds + 0.5)
      return sprintf("%d:%02d", seconds / 60, seconds % 60)
    }
    function budget(minutes) { return minutes > 0 ? clock(minutes * 60) : "-" }
    function exceeds(seconds, minutes) { return minutes > 0 && seconds > minutes * 60 }
    function row(name, wall, cpu, note) {
      if (exceeds(wall, wall_budget[name])) note = note "  wall over budget"
      if (exceeds(cpu, cpu_budget[name])) note = note "  CPU over budget"
      printf FORMAT, name, clock(wall), budget(wall_budget[name]), clock(cpu), budget(cpu_budget[name]), note
    }
    BEGIN {
      FORMAT = "%-17s %8s %8s %8s %8s%s\n"
      lines = split(ENVIRON["BUDGETS"], line, "\n")
      for (i = 1; i <= lines; i++) {
        split(line[i], field, " ")
        wall_budget[field[1]] = field[2] + 0
        cpu_budget[field[1]] = field[3] + 0
      }
      printf "\n" FORMAT, "min:s", "wall", "budget", "CPU", "budget", ""
    }
    {
      row($1, $3, $4, $2 ? "  FAILED" : "")
      total += $4
    }
    END {
      row("total", elapsed, total, "")
    }' "$RECORDS/times"
}

report() {
  # After a failure in the foreground, the background's output matters only if it has failed too.
  if has_background_ended; then
    wait "$BACKGROUND" || cat "$RECORDS/output"
    BACKGROUND=
  fi
  print_times
  awk '$2 { print "failed in " $1 }' "$RECORDS/times" >&2
  if [[ $BACKGROUND ]]; then
    kill -- "-$BACKGROUND" 2>/dev/null || true
    wait "$BACKGROUND" 2>/dev/null || true
  fi
  rm -rf "$RECORDS"
}

# Runs the named steps, or all of STEPS, and stops at the first failure.
run_steps() {
  local group name
  (($#)) || set -- "${STEPS[@]}"
  for group; do
    for name in ${group//[,+]/ }; do
      if ! declare -F "step_$name" >/dev/null; then
        echo "unknown step $name; the steps are: ${STEPS[*]//[,+]/ }" >&2
        exit 2
      fi
    done
  done
  RECORDS=$(mktemp -d)
  BACKGROUND=
  touch "$RECORDS/times"
  trap report EXIT
  for group; do
    run_group "$group"
  done
}
