#!/bin/sh
# The handler of millrace consume --exec. ../doc.go describes its behavior and output.
job=$(head -c 1000) # any padding comes last

# field NAME sets value. The scenarios use no values that JSON escapes.
field() {
  value=${job#*\""$1"\":}
  [ "$value" != "$job" ] || value=
  value=${value#*\"}
  value=${value%%\"*}
}

pause() {
  field ms
  sleep "${value:-0}e-3"
}

field 'do'
case $value in
  result | progress) exec 4>&1 >&2 ;; # standard output is the result
esac
field n
echo "START $JOB_ID $JOB_ATTEMPT $value"
field 'do'
case $value:$JOB_ATTEMPT in
  fail:* | fail-once:1)
    echo boom >&2
    exit 1
    ;;
  permanent:*)
    echo boom >&2
    exit 65
    ;;
  result:*)
    field times
    times=${value:-1}
    field text
    yes "$value" | head -n "$times" | tr -d '\n' >&4
    echo >&4
    ;;
  wait:* | stubborn:* | progress:*)
    [ "$value" != progress ] || printf 'a tenth\nhalf\n' >&3
    [ "$value" != stubborn ] || trap '' TERM
    field file
    until [ -e "$value" ]; do
      kill -0 "$PPID" || exit 1
      sleep 0.1
    done
    ;;
  cause:*)
    printf 'root cause\nboom\n' >&2
    exit 1
    ;;
  sleep:*)
    pause
    ;;
  crash:*)
    pause
    kill -9 "$PPID"
    exit 1
    ;;
esac
echo "END $JOB_ID"
