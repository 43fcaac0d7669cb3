# Chooses, runs and times the steps of .ci/run.
#
# A slow suite runs unless .ci/passed has the fingerprint of the files that it covers. A range of commits cannot decide that: a fresh clone does not know
# which commit was checked last, and a change that failed would be forgotten with the next commit.

suites=()
times=()

usage() {
  cat << TEXT
.ci/run              the checks, each slow suite whose files have changed since it last passed, and all tests
.ci/run SUITE…       only these slow suites: ${suites[*]}
.ci/run --list       shows which slow suites would run
.ci/run --release    everything, with every client and more random cases; takes hours

A slow suite that passes is noted in .ci/passed. Commit that file, and CI does not run the suite again.
TEXT
}

# suite NAME PATHSPEC…: declares that the function NAME is a slow suite, and which files it covers. Markdown files count only if they are named.
suite() {
  suites+=("$1")
  printf -v "paths_of_$1" '%s\n' "${@:2}" package-lock.json
}

# Prints a hash of a suite's commands, and of the names and contents of its files.
fingerprint() {
  local list="paths_of_$1" paths=() path files
  while read -r path; do
    [ -n "$path" ] || continue
    paths+=("$path")
    # Otherwise a renamed folder would silently stop starting its suite.
    [[ $path == :!* ]] || [ -n "$(git ls-files -co --exclude-standard -- "$path")" ] || { echo "suite $1 covers $path, which has no file; correct .ci/run" >&2 && return 1; }
  done <<< "${!list}"
  files=$(git -c core.quotePath=false ls-files -co --exclude-standard -- "${paths[@]}" | LC_ALL=C sort -u | while read -r path; do
    if [ -f "$path" ] && [[ $path != *.md || ${!list} == *"$path"* ]]; then echo "$path"; fi
  done)
  { sed -n "/^$1()/,/^}/p" .ci/run && echo "$files" && git hash-object --stdin-paths <<< "$files"; } | git hash-object --stdin
}

has_passed() { grep -qsxF "$1 $2" .ci/passed; }

# run_suite NAME FINGERPRINT. A suite skips the parts for which the machine lacks something, and then has not passed as a whole.
run_suite() {
  step "$1" keep_output "$1"
  if grep -Eq '^skipped:| skipped: |^ℹ skipped [1-9]' "$output"; then
    echo "$1 is not noted as passed, because it has skipped a part"
  else
    { grep -sv "^$1 " .ci/passed || true; echo "$1 $2"; } | LC_ALL=C sort -o .ci/passed
  fi
}

keep_output() { "$@" 2>&1 | tee "$output"; }

# step NAME COMMAND…
step() {
  current=$1 start=$SECONDS
  printf '\n== %s\n' "$1"
  "${@:2}"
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
  local name hash
  case "${1-}" in
    --help) usage && return ;;
    --list)
      for name in "${suites[@]}"; do
        hash=$(fingerprint "$name")
        if has_passed "$name" "$hash"; then echo "unchanged  $name"; else echo "to run     $name"; fi
      done
      return
      ;;
    --release) export QUIRE_THOROUGH=1 ;;
    *)
      for name in "$@"; do
        [[ " ${suites[*]} " == *" $name "* ]] || { printf 'there is no suite or option %s\n\n%s\n' "$name" "$(usage)" >&2 && return 2; }
      done
      ;;
  esac

  output=$(mktemp)
  trap 'rm -f "$output"; print_times' EXIT
  step "install and build" node scripts/build.mjs
  if [ $# -gt 0 ] && [ "$1" != --release ]; then
    for name in "$@"; do
      hash=$(fingerprint "$name")
      run_suite "$name" "$hash"
    done
    return
  fi
  step checks npm run check
  for name in "${suites[@]}"; do
    hash=$(fingerprint "$name")
    if [ $# -eq 0 ] && has_passed "$name" "$hash"; then
      times+=("          $name: unchanged since it passed")
    else
      run_suite "$name" "$hash"
    fi
  done
  [ $# -eq 0 ] || step "before a release" before_release
  step tests tests
}
