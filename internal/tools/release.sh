#!/bin/bash
# Runs the steps of "make test-release", also after one has failed. It ends with what was skipped
# and why, and with the result of each step.
set -uo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/steps.sh"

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

for target in test-deps container-tools kubernetes qemu platforms vuln; do
	step "$target" make "$target"
done
for target in test-unit test-processes test-clients test-simulation; do
	step "$target" env COORDD_RELEASE=1 COORDD_LIVENESS_SEEDS=200 make TEST_FLAGS=-v TEST_TIMEOUT=4h "$target"
done
for target in arm64-transcripts test-bench-etcd test-newest-go-redis race-all fuzz-short; do
	step "$target" make TEST_TIMEOUT=2h "$target"
done

skipped=$(list_skipped "$COORDD_ARTIFACTS"/*.log)
printf '\n== skipped:\n%s\n' "${skipped:-  nothing}"
finish
