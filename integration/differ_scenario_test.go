package integration

import (
	"os"
	"testing"
	"time"

	"coordd/integration/cluster"
	"coordd/integration/differ"
)

// sequencesPerScenario scales COORDD_DIFFER_SEQUENCES, since a scenario cannot be pipelined.
const sequencesPerScenario = 600

// runScenario returns a difference only if it persists. After a stall, an election may
// legitimately flush client caches or make blocked clients enroll again.
func runScenario(t *testing.T, s differ.Scenario, redis, coordd string) (err error) {
	for _, timeout := range []time.Duration{5 * time.Second, 10 * time.Second, 30 * time.Second} {
		if err != nil {
			t.Logf("repeating a scenario after:\n%v", err)
		}
		if err = s.Run(redis, coordd, timeout); err == nil {
			break
		}
	}
	return err
}

// fixedScenario covers cases that a few generated scenarios may miss.
var fixedScenario = differ.Scenario{
	{Conn: 0, Pipeline: "HELLO 3 ; CLIENT TRACKING ON BCAST PREFIX a PREFIX b"},
	{Conn: 0, Pipeline: "CLIENT REPLY OFF ; SUBSCRIBE c ; PUBLISH c m ; MULTI ; UNSUBSCRIBE c ; EXEC ; CLIENT REPLY ON"},
	{Conn: 1, Pipeline: "CLIENT REPLY SKIP ; SUBSCRIBE c d"},
	{Conn: 2, Pipeline: "CLIENT PAUSE 600000 WRITE"},
	{Conn: 3, Pipeline: "MSET a1 v a2 v b1 v"},
	{Conn: 2, Pipeline: "CLIENT UNPAUSE"},
}

func TestSameAsRedisAcrossConnections(t *testing.T) {
	slow(t)
	if os.Getenv("COORDD_NO_REDIS") == "1" {
		t.Log("NOT COMPARED with a real redis-server: COORDD_NO_REDIS=1")
		return
	}
	seed, first := numberSetting(t, "COORDD_DIFFER_SEED", differSeed), numberSetting(t, "COORDD_DIFFER_FIRST", 0)
	count := max(1, numberSetting(t, "COORDD_DIFFER_SEQUENCES", differSequences)/sequencesPerScenario)
	c := cluster.Start(t, cluster.Options{Binary: binary(t), Nodes: 3})
	c.WaitUpgraded(t)
	leader, redis := c.Leader(t), cluster.StartRedis(t)
	for role, node := range map[string]*cluster.Node{"leader": leader, "follower": c.Others(leader)[0]} {
		t.Run(role, func(t *testing.T) {
			if err := runScenario(t, fixedScenario, redis, node.Addr); err != nil {
				t.Fatal(err)
			}
			for n := first; n < first+count; n++ {
				if err := runScenario(t, differ.NewScenario(seed, n), redis, node.Addr); err != nil {
					t.Fatalf("COORDD_DIFFER_SEED=%d COORDD_DIFFER_FIRST=%d:\n%v", seed, n, err)
				}
			}
		})
	}
}
