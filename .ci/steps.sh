# Chooses, runs and times the steps of .ci/run, which defines each step as a function
# and lists them in `always`. It names one of them in `background`.

times=()

usage() {
  cat << TEXT
.ci/run                      what must pass before a change lands: ${always[*]}
.ci/run STEP…                only these steps
npm run suite                lists the long suites
TEXT
}

step() {
  current=$1 start=$SECONDS
  printf '\n== %s\n' "$1"
  if [ -z "${background_pid-}" ]; then
    "$1"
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
  local name chosen=("$@")
  case "${1-}" in
    "") chosen=("${always[@]}") ;;
    --help) usage && return ;;
  esac
  for name in "${chosen[@]}"; do
    [[ " ${always[*]} " == *" $name "* ]] ||
      { printf 'there is no step or option %s\n\n%s\n' "$name" "$(usage)" >&2 && return 2; }
  done
  trap 'stop_background; print_times' EXIT
  step build
  [[ "${chosen[*]} " != "${always[*]} "* ]] || start_background
  for name in "${chosen[@]}"; do step "$name"; done
}
