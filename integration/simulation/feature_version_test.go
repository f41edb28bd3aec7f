package simulation

import (
	"fmt"
	"strings"
	"testing"

	"coordd/integration/internal/sim"
	"coordd/internal/features"
)

// A command across groups runs on copies at its node. What it writes back must suit the oldest node.
func TestScriptsAcrossGroupsRunAtTheClustersFeatureVersion(t *testing.T) {
	for version := features.Oldest; version <= features.Latest; version++ {
		simulate(t, 1, fmt.Sprint("--groups 3 --max-feature-version ", version), func(t *testing.T, c *sim.Cluster) {
			const script = "redis.call('INCR',KEYS[1])redis.call('INCR',KEYS[2])return(redis.call('INFO'):match('feature_version:(%d+)'))"
			expect(t, c.Nodes[0], "EVAL "+script+" 2 "+strings.Join(keysOfGroups(3)[:2], " "), fmt.Sprint(version))
		})
	}
}
