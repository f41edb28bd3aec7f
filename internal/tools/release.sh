#!/bin/bash
# Usage: release.sh TARGET...
#
# Runs the steps of "make test-release", also after one has failed. It ends with the result of
# each step, and with what was skipped and why.
set -uo pipefail

logs=$(mktemp -d) || exit 1
results=()
status=0

# list_skipped reads the output of "go test -v", where a test's last message is the reason for its skip.
list_skipped() {
	awk '
		/^=== (RUN|CONT|NAME) / { test = $3 }
		sub(/^ +[^ ]+\.go:[0-9]+: /, "") { message[test] = $0; next }
		/^ *--- SKIP: / { print "  " $3 ": " message[$3] }
		/^could not install |\[(no tests to run|build failed|setup failed)\]$/ { print "  " $0 }
		/^panic: / { print "  the remaining tests of a package: " $0 }
	' "$@"
}

for target; do
	echo "== make $target"
	start=$SECONDS
	result=passed
	if ! make "$target" 2>&1 | tee "$logs/$target.log"; then
		result=FAILED
		status=1
	fi
	results+=("$(printf '%s in %4d s: make %s' "$result" $((SECONDS - start)) "$target")")
done

echo
printf '== %s\n' "${results[@]}"
if [ $status != 0 ]; then
	grep -ahE '^( *--- FAIL: |FAIL\s)' "$logs"/*.log
	echo "== the output of each step is in $logs"
fi
skipped=$(list_skipped "$logs"/*.log)
printf '== skipped:\n%s\n' "${skipped:-  nothing}"
[ $status != 0 ] || rm -r "$logs"
exit $status
