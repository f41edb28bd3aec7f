// Package roundtrips measures the latency of a few clients in round trips between nodes.
package roundtrips

import (
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// A role is an index in the result of System.ByRole.
type role int

const (
	leader role = iota
	follower
)

func (r role) String() string { return [...]string{"leader", "follower"}[r] }

// target is the node that gets a load.
type target struct {
	sys  *system.System
	role role
}

// measure runs a load at the node that has the role now, and leaves the system idle.
func (t target) measure(b *runner.B, run func(*system.Node) load.Sample) load.Sample {
	node := t.sys.ByRole()[t.role]
	term := t.sys.Term()
	sample := run(node)
	if t.sys.Term() != term {
		b.Errorf("%s held an election during a turn, so the node may have changed its role", t.sys.Name)
	}
	t.sys.AwaitIdle()
	return sample
}

const (
	addExpiring = `for i = 1, tonumber(ARGV[1]) do redis.call('SET', 'expiring:' .. i, 'v', 'PX', i * ARGV[2]) end`

	deleteExpiring = `local deleted = 0
for i = 1, tonumber(ARGV[1]) do deleted = deleted + redis.call('DEL', 'expiring:' .. i) end
return deleted`
)

// besideExpiry runs one turn while other keys expire at a rate, which must divide 1,000. They are
// written beforehand, so that no client writes during the turn.
func besideExpiry(b *runner.B, node *system.Node, perSecond int, turn func() load.Sample) load.Sample {
	const settleTime = 100 * time.Millisecond // for the other nodes to apply the keys
	longestTurn := 10*time.Second + 4*b.Turn
	keys := strconv.Itoa(perSecond * int(longestTurn.Seconds()))
	node.Do("EVAL", addExpiring, "0", keys, strconv.Itoa(1000/perSecond))
	time.Sleep(settleTime)
	sample := turn()
	left := node.Do("EVAL", deleteExpiring, "0", keys).Int
	if left == 0 {
		b.Errorf("all keys had expired before the end of a turn")
	}
	return sample
}
