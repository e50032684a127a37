# Runs the steps of `.ci/run` and `.ci/full`. A failed step does not stop the others. The output
# ends with the time of each step, and the command that repeats each failed one.
set -uo pipefail
exec </dev/null

# A step ends with this status if the machine lacks what it needs, and has then said what.
CANNOT_RUN=77
scratch="$(mktemp -d)" || exit
# `.ci/full` sets this to the folder that records what has passed, so that it can resume.
record=
lanes=()
touch "$scratch"/{results,repeats}

clock() { printf '%3d:%02d' $(($1 / 60)) $(($1 % 60)); }

# note VERDICT SECONDS TITLE
note() { printf '%-8s%s  %s\n' "$1" "$(clock "$2")" "$3" | tee -a "$scratch/results"; }

# step TITLE COMMAND...
# The command is a program and never a function, so that anybody can repeat it.
step() {
  local title="$1" name="${1//[^a-zA-Z0-9]/-}" started=$SECONDS status=0
  local passed="${record:+$record/$name.passed}"
  shift
  if [ -s "$passed" ]; then
    note earlier 0 "$title (passed at $(<"$passed"))"
    return 0
  fi
  printf '\n== %s\n' "$title"
  KONTIKI_PASSED="${record:+$record/$name.parts}" "$@" || status=$?
  case "$status" in
    0)
      note passed $((SECONDS - started)) "$title"
      if [ -n "$passed" ]; then echo "$commit" >"$passed"; fi
      ;;
    "$CANNOT_RUN") note SKIPPED $((SECONDS - started)) "$title" ;;
    *)
      note FAILED $((SECONDS - started)) "$title"
      printf '%s\n' "$(printf ' %q' "$@")" >>"$scratch/repeats"
      ;;
  esac
  return "$status"
}

# beside FUNCTION
# Runs a function's steps beside the next ones, at the lowest priority. So they must not depend on
# real time. `join_lanes` waits for all such functions, and prints their output.
beside() {
  set -m
  (
    renice -n 19 -p "$(exec sh -c 'echo "$PPID"')" >/dev/null
    "$1"
    exit 0
  ) >"${record:-$scratch}/$1.log" 2>&1 &
  lanes+=("$!:$1")
  set +m
}

join_lanes() {
  local lane
  for lane in ${lanes[@]+"${lanes[@]}"}; do
    wait "${lane%:*}" || note FAILED 0 "${lane#*:} was ended before its last step"
    cat "${record:-$scratch}/${lane#*:}.log"
  done
  lanes=()
}

finish() {
  local status=$? lane
  for lane in ${lanes[@]+"${lanes[@]}"}; do kill -- "-${lane%:*}"; done
  printf '\n== The steps\n'
  cat "$scratch/results"
  printf '%-8s%s  in all\n' '' "$(clock $SECONDS)"
  if grep --quiet '^FAILED' "$scratch/results"; then
    status=1
    printf '\n== To repeat what has failed\n'
    cat "$scratch/repeats"
  fi
  if [ -n "$record" ] && [ "$status" != 0 ]; then
    printf '\nTo run all that has not passed yet: .ci/full --resume\n'
  fi
  rm -rf "$scratch"
  exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM HUP

commit="$(git describe --always --dirty 2>/dev/null)" || commit='an unknown commit'
