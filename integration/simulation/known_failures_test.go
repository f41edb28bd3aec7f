package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
)

// A knownFailure is a fault of the product that the workloads find, and that has not been fixed. It
// does not fail a history. Its row must go with the fix, or TestKnownFailuresAreFound fails.
type knownFailure struct {
	name    string
	pattern string // of the checker's report
	needs   string // a choice, a past action or "during-" an action, without which that report is new; may be empty
	history string // the choices of the histories that look for it
}

var knownFailures = []knownFailure{
	{
		name:    "changes-skips-the-queue",
		pattern: `^split pipeline: .*"CHANGES"`,
		history: "groups=1 workloads=jobs actions=outage",
	},
	{
		name:    "long-pipeline-split",
		pattern: `^split pipeline: `,
		needs:   "small-thresholds=yes",
		history: "groups=1 workloads=jobs actions=outage small-thresholds=yes",
	},
	{
		name:    "half-closed-writes-dropped",
		pattern: `^pipeline of .*\(half closed: true\): \["(LRANGE|CHANGES)".* got CLUSTERDOWN`,
		history: "groups=1 workloads=jobs actions=slow-commands",
	},
}

// knownAs returns the name of a known failure, or "". circumstances are the history's choices and actions.
func knownAs(report string, circumstances []string) string {
	for _, known := range knownFailures {
		applies := known.needs == "" || slices.Contains(circumstances, known.needs)
		if applies && regexp.MustCompile(known.pattern).MatchString(report) {
			return known.name
		}
	}
	return ""
}

func TestKnownFailuresAreFound(t *testing.T) {
	if testing.Short() {
		t.Skip("runs histories for each")
	}
	t.Parallel()
	for _, known := range knownFailures {
		t.Run(known.name, func(t *testing.T) {
			for seed := 1; seed <= plantedHistories; seed++ {
				result := runChild(t, fmt.Sprintf("seed=%d %s %s", seed, plainCluster, known.history), "")
				if result.err != nil {
					t.Fatal(result)
				}
				if reports := result.lines(knownPrefix + known.name + ": "); len(reports) > 0 {
					t.Logf("history %d found it: %.200s", seed, reports[0])
					return
				}
			}
			t.Errorf("%d histories have not found it; remove its row if it is fixed", plantedHistories)
		})
	}
}
