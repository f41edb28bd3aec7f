package simulation

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/sim"
	"coordd/internal/reshardplan"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
	"coordd/ring"
)

const (
	undeclaredRow = "script with undeclared keys"
	keyspaceRow   = "script with a keyspace-wide command"
)

// planCases are calls, with the row of the plan that counts them on a plain connection and on one that
// keeps CROSSSLOT. $a and $b are keys of different groups after the reshard. $far is the one that is not
// in the group of $lease.
var planCases = []struct{ calls, plain, strict string }{
	{"MGET $a $b", "", ""},
	{"MSET $a 1 $a:2 1", "", ""},
	{"MSET $a 1 $b 1", "", "mset"},
	{"BLPOP $a:l $b:l 0.001", "", "blpop"},
	{"MULTI; INCR $a; INCR $b; EXEC", "", "exec"},
	{"MULTI; DBSIZE; MSET $a 1 $b 1; EXEC", "", "exec"},
	{"MULTI; DBSIZE; SUNION $a:s $a:t; EXEC", "", "exec"},
	{"MULTI; DBSIZE; SUNION $a:s $b:s; EXEC", "", "exec"},
	{"MULTI; DBSIZE; EVAL return(1) 0; EXEC", "", "exec"},
	{"MULTI; SCAN 0; EXEC", "", "exec"},
	{"MULTI; LOCKSCAN 0; EXEC", "exec", "exec"},
	{"MULTI; LEASE RENEW $lease; INCR $far; EXEC", "", "exec"},
	{"MULTI; LEASE RENEW $lease; EVAL return(1) 1 $far; EXEC", "exec", "exec"},
	{"EVAL $call 1 $a GET $a:2", "", ""},
	{"EVAL $call 2 $a $b GET $b", "", "eval"},
	{"EVAL $call 1 $a GET $b", "", undeclaredRow},
	{"EVAL $call 1 $a:l SORT $a:l BY $a:*", "", ""},
	{"EVAL $call 1 $a:l SORT $a:l BY w*", "", undeclaredRow},
	{"EVAL $call 1 $far LEASE DO $lease SET $far 1", "", undeclaredRow},
	{"EVAL_RO $call 0 KEYS *", "", undeclaredRow},
	{"EVAL $call 1 $a DBSIZE", "", undeclaredRow},
	{"EVAL redis.call('GET',ARGV[1])return(redis.call('FLUSHDB')) 1 $a $b", keyspaceRow, keyspaceRow},
}

// The plan counts a call if and only if it fails after the reshard.
func TestReshardPlanCountsWhatFails(t *testing.T) {
	for name, setup := range map[string]struct {
		flags  string
		strict bool
	}{
		"Plain": {}, "Redirect": {"--redirect yes", true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, setup.flags, func(t *testing.T, c *sim.Cluster) {
				n, rows := c.Nodes[0], make([]string, len(planCases))
				fails, want := planPlayer(t, n), map[string]uint64{}
				for i, pc := range planCases {
					rows[i] = pc.plain
					if setup.strict {
						rows[i] = pc.strict
					}
					if fails(pc.calls) {
						t.Fatalf("%s fails on one group", pc.calls)
					}
					if rows[i] != "" {
						want[rows[i]]++
					}
					if got := planCounts(t, n); !maps.Equal(got, want) {
						t.Fatalf("after %s the plan has %v, want %v", pc.calls, got, want)
					}
				}
				reshardTo(t, c, 2)
				for i, pc := range planCases {
					if got := fails(pc.calls); got != (rows[i] != "") {
						t.Errorf("%s fails: %v, but the plan counted it as %q", pc.calls, got, rows[i])
					}
				}
			})
		})
	}
}

// planPlayer returns a function that runs the calls of a case, and reports whether one got an error.
func planPlayer(t *testing.T, n *cluster.Node) func(calls string) bool {
	conn, keys, lease := connect(t, n), keysOfGroups(2), n.Do(t, "LEASE", "GRANT", "900000").Str
	far := keys[2-ring.New(2).Owner(ring.SlotOf(lease))]
	names := strings.NewReplacer("$a", keys[0], "$b", keys[1], "$far", far, "$lease", lease, "$call", "return(redis.call(unpack(ARGV)))")
	return func(calls string) (failed bool) {
		for call := range strings.SplitSeq(names.Replace(calls), ";") {
			reply := conn.expect(call, "...")
			failed = failed || reply.IsError() || slices.ContainsFunc(reply.Elems, resp.Reply.IsError)
		}
		return failed
	}
}

func planCounts(t *testing.T, n *cluster.Node) map[string]uint64 {
	var preview reshardplan.Preview
	if err := json.Unmarshal([]byte(n.Do(t, "CLUSTER", "RESHARD", "PLAN", "2").Str), &preview); err != nil {
		t.Fatal(err)
	}
	counts := map[string]uint64{}
	for _, row := range preview.CrossSlot {
		counts[row.Command] = row.Count
	}
	return counts
}
