# Chooses, runs and times the steps of .ci/run, which defines each step as a function
# and lists them in `always` and `long_suites`. It names one of `always` in `background`.

times=()

usage() {
  cat << TEXT
.ci/run                      what must pass before a change lands: ${always[*]}
.ci/run STEP…                only these steps
.ci/run --release [SUITE…]   all steps and long suites. It takes hours, and resumes where it was interrupted.
                             The suite ci stands for the steps
npm run suite                lists the long suites
TEXT
}

refuse_options() { [ $# = 0 ] || { echo "the suite $current has no options, but got $*" >&2 && return 2; }; }

step() {
  current=$1 start=$SECONDS
  printf '\n== %s\n' "$1"
  if [ -z "${background_pid-}" ]; then
    "$@"
  elif [ "$1" = "$background" ]; then
    finish_background
  else
    # At the lowest priority, this step does not delay the processes of the step in the background.
    (
      sh -c 'renice -n 19 -p "$PPID"' > /dev/null 2>&1 || true
      "$1"
    )
  fi
  end_step ""
}

# The step gets a process group, so that a failure of another step can end all its processes.
start_background() {
  background_output=$(mktemp)
  set -m
  "$background" < /dev/null > "$background_output" 2>&1 &
  background_pid=$!
  set +m
}

# The step's time is only what remains after the steps before it.
finish_background() {
  local status=0
  wait "$background_pid" || status=$?
  background_pid=""
  cat "$background_output"
  return "$status"
}

stop_background() {
  [ -z "${background_pid-}" ] || kill -- "-$background_pid" 2> /dev/null || true
  [ -z "${background_output-}" ] || rm -f "$background_output"
}

end_step() {
  times+=("$(printf '%6d s  %s%s' $((SECONDS - start)) "$current" "$1")")
  current=""
}

print_times() {
  [ -z "${current-}" ] || end_step ": FAILED"
  printf '\n== times\n'
  printf '%s\n' "${times[@]}"
  printf '%6d s  in all\n' "$SECONDS"
}

run_steps() {
  local name chosen=()
  case "${1-}" in
    "") chosen=("${always[@]}") ;;
    --help) usage && return ;;
    --release) exec node scripts/suite/main.ts "$@" ;;
  esac
  # The arguments after -- are the options of the chosen suites.
  while [ $# != 0 ] && [ "$1" != -- ]; do chosen+=("$1") && shift; done
  [ $# = 0 ] || shift
  for name in "${chosen[@]}"; do
    [[ " ${always[*]} ${long_suites[*]} " == *" $name "* ]] ||
      { printf 'there is no step or option %s\n\n%s\n' "$name" "$(usage)" >&2 && return 2; }
  done
  trap 'stop_background; print_times' EXIT
  step build
  [[ "${chosen[*]} " != "${always[*]} "* ]] || start_background
  for name in "${chosen[@]}"; do step "$name" "$@"; done
}
