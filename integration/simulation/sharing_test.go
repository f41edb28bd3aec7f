package simulation

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
	"coordd/internal/testing/testrig/cluster"
)

// countProposals returns how often a log command is proposed during f.
func countProposals(c *sim.Cluster, name string, f func()) int {
	var count atomic.Int64
	defer c.Observe(func(s sim.Step) {
		if s.Stage == testhook.Proposed && s.Is(name) {
			count.Add(1)
		}
	})()
	f()
	return int(count.Load())
}

// loadScripts loads new scripts and one that is invalid in a pipeline, and runs some.
func loadScripts(conn *testConn, first, count int) {
	var loads, digests []string
	for i := first; i < first+count; i++ {
		script := fmt.Sprintf("return(%d)", i)
		loads = append(loads, "SCRIPT LOAD "+script)
		digests = append(digests, redis.NewScript(script).Hash())
	}
	loads[1], digests[1] = "SCRIPT LOAD return(", "-ERR..."
	conn.send(loads...).receive(digests...)
	for _, key := range keysOfGroups(3) {
		conn.expect("EVALSHA "+digests[count-1]+" 1 "+key, fmt.Sprint(":", first+count-1))
	}
}

func TestPipelinedScriptLoadsShareAProposal(t *testing.T) {
	for _, groups := range []int{1, 3} {
		simulate(t, 3, fmt.Sprint("--replicas 1 --groups ", groups), func(t *testing.T, c *sim.Cluster) {
			conn := connect(t, c.Nodes[0])
			if n := countProposals(c, "LOAD", func() { loadScripts(conn, 0, 50) }); n != groups {
				t.Errorf("%d proposals to %d groups", n, groups)
			}
			defer callEvery(t, 0, func(round int) error {
				loadScripts(conn, 100+4*round, 4)
				return nil
			})()
			reshardTo(t, c, 2)
		})
	}
}

func TestScriptsShareTransactionsByWhatTheyReach(t *testing.T) {
	const clients = 90
	tags := keysOfGroups(3)
	for name, call := range map[string]string{
		"Channel":         `EVAL "redis.call('PUBLISH',ARGV[1],1) return redis.call('INCR',KEYS[1])" 1 @a@i @c`,
		"KeyInScript":     `EVAL "redis.call('INCR','@c') return redis.call('INCR',KEYS[1])" 1 @a@i`,
		"DistinctScripts": `EVAL "redis.call('SET','@c',@i) return redis.call('INCR',KEYS[1])" 1 @a@i`,
		"DeclaredAcross":  `EVAL "redis.call('GET','@c') return redis.call('INCR',KEYS[1])" 2 @a@i @b@i`,
		"ManyRounds":      `EVAL "for i=1,20 do local _ = redis.call('GET','@c'..i)+0 end return redis.call('INCR',KEYS[1])" 1 @a@i`,
		"EitherOrder":     `EVAL "redis.call('INCR','@c'..@i%2) redis.call('INCR','@c'..(1-@i%2)) return redis.call('INCR',KEYS[1])" 1 @a@i`,
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
				for i := range 21 {
					c.Nodes[0].Do(t, "SET", fmt.Sprint(tags[2], i), "1")
				}
				for _, m := range c.Machines() {
					m.SetSyncTime(5 * time.Millisecond)
				}
				conns := make([]*testConn, clients)
				for i := range conns {
					conns[i] = connect(t, c.Nodes[i%3])
				}
				transactions := countProposals(c, "coordd.txn-decide", func() {
					for i, conn := range conns {
						conn.send(strings.NewReplacer("@a", tags[0], "@b", tags[1], "@c", tags[2], "@i", fmt.Sprint(i)).Replace(call))
					}
					for _, conn := range conns {
						conn.receive(":1")
					}
				})
				if transactions == 0 || transactions > clients/5 {
					t.Errorf("%d scripts took %d transactions", clients, transactions)
				}
			})
		})
	}
}

func TestScriptForAFailedGroupDelaysNoOthersOnItsChannel(t *testing.T) {
	simulate(t, 3, "--groups 3 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		const script = `EVAL "redis.call('INCR',ARGV[1]) return redis.call('PUBLISH',ARGV[2],1)" 1 `
		tags, n := keysOfGroups(3), nodeWithoutReplica(t, c)
		for i, host := range n.WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 1}).Nodes {
			if slices.Contains(host.Hosts, 1) {
				c.Nodes[i].Kill(t)
			}
		}
		time.Sleep(failoverTime) // for the others to notice
		var healthy []*testConn
		for i := range 20 {
			own := fmt.Sprint(tags[1], i)
			if i%5 == 0 {
				connect(t, n).send(script + own + " " + tags[0] + " " + tags[2])
			} else {
				healthy = append(healthy, connect(t, n).send(script+own+" "+own+" "+tags[2]))
			}
		}
		requireDuration(t, 0, 200*time.Millisecond, func() {
			for _, conn := range healthy {
				conn.receive(":0")
			}
		})
	})
}

func TestPipelinedReadsShareTheProposalsOfWrites(t *testing.T) {
	const pairs, most = 120, 15
	for _, flags := range []string{"--groups 1", "--groups 3", "--groups 1 --replicas 1", "--groups 3 --replicas 1"} {
		simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
			var lines, want []string
			for i := range pairs {
				c.Nodes[0].Do(t, "HSET", fmt.Sprint("session:", i), "user", fmt.Sprint(i))
				lines = append(lines, fmt.Sprint("HGETALL session:", i), fmt.Sprint("EXPIRE session:", i, " 1800"))
				want = append(want, fmt.Sprintf("[user %d]", i), ":1")
			}
			for _, n := range c.Nodes {
				var proposals atomic.Int64
				stop := c.Observe(func(s sim.Step) {
					if s.Stage == testhook.Proposed {
						proposals.Add(1)
					}
				})
				connect(t, n).send(lines...).receive(want...)
				stop()
				if got := proposals.Load(); got == 0 || got > most {
					t.Errorf("%s, at %s: %d proposals", flags, n.Name, got)
				}
			}
		})
	}
}
