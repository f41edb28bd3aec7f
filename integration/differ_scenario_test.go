package integration

import (
	"testing"
	"time"

	"coordd/integration/internal/differ"
	"coordd/integration/internal/rig"
	"coordd/integration/internal/stall"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// sequencesPerScenario scales COORDD_DIFFER_SEQUENCES, since a scenario cannot be pipelined.
const sequencesPerScenario = 600

// scenarioStall is a stall of the machine that can make a scenario's timeouts differ.
const scenarioStall = 250 * time.Millisecond

// runScenario repeats a scenario only after an election, which flushes client caches and makes
// blocked clients enroll again, or after a stall.
func runScenario(t *testing.T, clock *stall.Detector, s differ.Scenario, redis string, node *cluster.Node, groups int) (err error) {
	term := func() (sum uint64) {
		for group := 1; group <= groups; group++ {
			r, err := node.Raft(group)
			if err != nil {
				t.Fatal(err)
			}
			sum += r.Term
		}
		return sum
	}
	run := s.Run
	if groups > 1 {
		run = s.RunSharded
	}
	for range 3 {
		before := term()
		clock.TakeLongest()
		if err = run(redis, node.Addr, 10*time.Second); err == nil || term() == before && clock.Longest() < scenarioStall {
			break
		}
		t.Logf("repeating a scenario after a stall of %v, with terms that sum to %d, then %d:\n%v", clock.Longest(), before, term(), err)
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
	{Conn: 2, Pipeline: "CLIENT REPLY SKIP ; RESET ; ECHO a ; CLIENT REPLY OFF ; RESET ; ECHO b"},
	{Conn: 0, Pipeline: "CLIENT TRACKING OFF"}, // unlike in Redis, SWAPDB invalidates caches
	{Conn: 2, Pipeline: "SELECT 1 ; SET other v ; WATCH absent ; SWAPDB 1 2 ; MULTI ; EXEC"},
	{Conn: 2, Pipeline: "WATCH other ; SWAPDB 1 2 ; SWAPDB 1 2 ; MULTI ; EXEC"},
}

func TestSameAsRedisAcrossConnections(t *testing.T) {
	short.Skip(t)
	total := max(1, numberSetting(t, "COORDD_DIFFER_SEQUENCES", differSequences)/sequencesPerScenario)
	splitDiffer(t, total, total/2, compareScenarios)
}

func compareScenarios(t *testing.T, groups int, seed, first, count uint64) {
	c := rig.StartGroups(t, 3, groups)
	leader, redis, clock := c.Leader(t), cluster.StartRedis(t), rig.DetectStalls(t)
	for role, node := range map[string]*cluster.Node{"leader": leader, "follower": c.Others(leader)[0]} {
		t.Run(role, func(t *testing.T) {
			if err := runScenario(t, clock, fixedScenario, redis, node, groups); err != nil {
				t.Fatal(err)
			}
			for n := first; n < first+count; n++ {
				if err := runScenario(t, clock, differ.NewScenario(seed, n), redis, node, groups); err != nil {
					t.Fatalf("COORDD_DIFFER_GROUPS=%d COORDD_DIFFER_SEED=%d COORDD_DIFFER_FIRST=%d:\n%v", groups, seed, n, err)
				}
			}
		})
	}
}
