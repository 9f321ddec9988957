# shellcheck shell=bash
# Functions for the Makefile's test targets. The file $LOCKSTEP_SKIPS has a line for each skip: what was skipped, a tab, and why.
# kafkatest.CannotRun writes the same lines.

# prepare FLAG... runs .ci/tools with the flags, and lists what was skipped when the shell exits, also after a failure.
# A target that runs within another leaves both to that one.
prepare() {
  [[ -z ${LOCKSTEP_SKIPS:-} ]] || return 0
  LOCKSTEP_SKIPS=$(mktemp)
  export LOCKSTEP_SKIPS
  trap report_skips EXIT
  .ci/tools "$@"
}

# skip WHAT WHY records a skip, and fails if CI=true.
skip() {
  if [[ ${CI:-} == true ]]; then
    echo "$1: $2; CI=true forbids skipping" >&2
    return 1
  fi
  printf '%s\t%s\n' "$1" "$2" >>"$LOCKSTEP_SKIPS"
}

count_skips() { echo $(($(wc -l <"$LOCKSTEP_SKIPS"))); }

report_skips() {
  sort -u "$LOCKSTEP_SKIPS" | awk -F '\t' '
    !count[$2]++ { reasons[++n] = $2; first[$2] = $1 }
    END {
      if (n) print "\nSKIPPED, so this run is incomplete:"
      for (i = 1; i <= n; i++) {
        why = reasons[i]
        print "- " first[why] (count[why] > 1 ? " and " (count[why] - 1) " more" : "") "\n  " why
      }
    }'
  rm -f "$LOCKSTEP_SKIPS"
}

# The race detector needs a C compiler, and the C library's headers.
have_cc() { echo '#include <stdlib.h>' | $(go env CC) -E - >/dev/null 2>&1; }

skip_race() { skip 'the race detector' 'needs a C compiler in PATH; to install it on Debian: .ci/tools --system'; }
