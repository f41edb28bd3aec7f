# Sourced by "make test", .ci/run and release.sh. They call step for each command, and then finish.

# The output of the steps goes here, with the node logs and histories of failed tests. It stays if a step fails.
COORDD_ARTIFACTS=${COORDD_ARTIFACTS:-${TMPDIR:-/tmp}}
mkdir -p "$COORDD_ARTIFACTS" && COORDD_ARTIFACTS=$(mktemp -d "$(cd "$COORDD_ARTIFACTS" && pwd)/coordd-$(date +%Y%m%d-%H%M%S)-XXXX") || exit 1
export COORDD_ARTIFACTS
summary=$COORDD_ARTIFACTS/summary
failures=$COORDD_ARTIFACTS/failures
failure_names=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/failures.awk

# note TEXT adds a line to the summary.
note() {
	echo "== $*" | tee -a "$summary"
}

# step NAME COMMAND... runs a command and records its result. The output is written as it comes, so an
# interrupted step leaves it too.
step() {
	local name=$1 log=$COORDD_ARTIFACTS/$1.log start=$SECONDS result=passed
	shift
	echo "== $name"
	"$@" 2>&1 | tee "$log"
	if [ "${PIPESTATUS[0]}" != 0 ]; then
		result=FAILED
		printf '== %s failed; its output is in %s\n%s' "$name" "$log" "$(LC_ALL=C awk -f "$failure_names" "$log")" | grep -a . >>"$failures"
	fi
	note "$(printf '%s in %4d s: %s' "$result" $((SECONDS - start)) "$name")"
}

# finish prints the result of each step and then the names of the failures, and exits.
finish() {
	echo
	cat "$summary"
	if [ -e "$failures" ]; then
		cat "$failures"
		exit 1
	fi
	rm -r "$COORDD_ARTIFACTS"
	echo "all passed in $SECONDS s"
	exit 0
}
