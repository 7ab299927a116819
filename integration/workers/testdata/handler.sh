#!/bin/sh
# The handler of millrace consume --exec. ../doc.go describes its behavior and output.
read -r job

# field NAME sets value. The scenarios use no values that JSON escapes.
field() {
  value=${job#*\""$1"\":}
  [ "$value" != "$job" ] || value=
  value=${value#*\"}
  value=${value%%\"*}
}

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
  wait:*)
    field file
    until [ -e "$value" ]; do
      kill -0 "$PPID" || exit 1
      sleep 0.1
    done
    ;;
  crash:*)
    kill -9 "$PPID"
    exit 1
    ;;
esac
echo "END $JOB_ID"
