package fanout

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/session/internal/routing"
	"coordd/commands/shard"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// echoRun answers each key with its name, and refuses the first call.
type echoRun struct {
	Run
	calls []string
}

func (r *echoRun) Add(_ int, _ *commands.Spec, args []string) Ref {
	r.calls = append(r.calls, strings.Join(args[1:], " "))
	return Ref{Call: len(r.calls) - 1}
}

func (r *echoRun) Result(ref Ref) Result {
	var keys []resp.Reply
	for key := range strings.FieldsSeq(r.calls[ref.Call]) {
		keys = append(keys, resp.Simple(key))
	}
	return Result{Reply: resp.Array(keys...), Refused: ref.Call == 0}
}

func TestOnlyRefusedKeysAreSentAgain(t *testing.T) {
	cluster := shard.Fixed(make([]shard.Group, 2), func(slot uint16) int { return int(slot) / 8192 })
	p, run := &Planner{Router: &routing.Router{Node: &routing.Node{Cluster: cluster, HasLeader: func(int) bool { return true }}}}, &echoRun{}
	p.Refresh()
	mget := p.SplitByKey(run, &commands.Spec{Flags: commands.Read}, []string{"MGET", "a", "b", "{a}2"}, nil)
	for mget.Collect() {
		mget.Reroute()
	}
	if want := []string{"b", "a {a}2", "b"}; !slices.Equal(run.calls, want) {
		t.Errorf("sent %q, want %q", run.calls, want)
	}
	if got := string(mget.Gather().Append(nil, resp.RESP2)); got != "*3\r\n+a\r\n+b\r\n+{a}2\r\n" {
		t.Errorf("gathered %q", got)
	}
}

// Older nodes continue the same scan, so the order at feature version 1 is fixed.
func TestScanOrderV1(t *testing.T) {
	owners := ring.New(1).Assign(slots.Range(10, 19), 3).Assign(slots.Range(30, ring.Slots-1), 2)
	for slot, want := range map[uint16]uint16{5: 6, 9: 20, 29: 10, 19: 30, ring.Slots - 1: ring.Slots} {
		if got := nextSlotV1(&shard.Map{Ring: owners, Groups: 3}, slot); got != want {
			t.Errorf("slot %d is followed by %d, want %d", slot, got, want)
		}
	}
}
