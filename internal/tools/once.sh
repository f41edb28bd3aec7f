#!/bin/bash
# Usage: go test -exec 'once.sh record' PACKAGE...
#        go test -exec 'once.sh skip' PACKAGE...
#
# Keeps .ci/run from running a test twice in the same mode. "record" lists the tests that have passed
# in full, in a file for each package under $COORDD_PASSED. "skip" leaves those out.
set -uo pipefail

action=$1 binary=$2
shift 2
passed=$COORDD_PASSED/$(pwd -P | cksum | cut -d ' ' -f 1)

# list_complete reads the output of -test.v. A test has not run in full if it skipped a subtest, left
# out Redis, called package short, or is a property test, of which -short runs fewer cases.
list_complete() {
	awk '
		function top(name) { sub(/\/.*/, "", name); return name }
		/^=== (RUN|CONT|NAME) / { test = top($3) }
		/NOT COMPARED|SHORTENED|\[rapid\] OK/ { partial[test] }
		/^ *--- SKIP: / { partial[top($3)] }
		/^--- PASS: / { passed[$3] }
		END { for (name in passed) if (!(name in partial)) print name }
	' | sort
}

case $action in
record)
	output=$("$binary" -test.v "$@" 2>&1)
	status=$?
	list_complete <<<"$output" >>"$passed"
	# go test shows the output only if the tests have failed.
	grep -aEv '^ *(=== (RUN|PAUSE|CONT|NAME) |--- PASS: )' <<<"$output"
	exit $status
	;;
skip)
	[ -s "$passed" ] || exec "$binary" "$@"
	exec "$binary" "-test.skip=^($(paste -s -d '|' "$passed"))\$" "$@"
	;;
*)
	echo "once.sh: unknown action $action" >&2
	exit 2
	;;
esac
