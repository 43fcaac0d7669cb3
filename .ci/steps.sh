# Chooses, runs and times the steps of .ci/run, which defines each step as a function
# and lists them in `always` and `long_suites`.

times=()

usage() {
  cat << TEXT
.ci/run              what must pass before a change lands: ${always[*]}
.ci/run STEP…        only these steps, or long suites: ${long_suites[*]}
.ci/run --release    all steps and long suites, with more random cases; takes hours
TEXT
}

step() {
  current=$1 start=$SECONDS
  printf '\n== %s\n' "$1"
  "$1"
  end_step ""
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
    --release)
      export QUIRE_THOROUGH=1
      chosen=("${always[@]}" "${long_suites[@]}")
      ;;
  esac
  for name in "${chosen[@]}"; do
    [[ " ${always[*]} ${long_suites[*]} " == *" $name "* ]] ||
      { printf 'there is no step or option %s\n\n%s\n' "$name" "$(usage)" >&2 && return 2; }
  done
  trap print_times EXIT
  for name in build "${chosen[@]}"; do step "$name"; done
}
