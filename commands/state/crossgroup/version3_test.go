package crossgroup_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/state/crossgroup"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// group is a bare engine with the steps of transactions.
type group struct {
	*commands.Engine
	t     *testing.T
	index uint64
}

func newGroup(t *testing.T, version int) *group {
	var table *commands.Table
	table = commands.NewTable(append(commands.DataGroups(), crossgroup.Commands(func() *commands.Table { return table }))...)
	g := &group{Engine: commands.NewEngine(table, store.New(ring.SlotOf)), t: t}
	g.SetFeatureVersion(version)
	return g
}

func (g *group) do(args ...string) resp.Reply {
	g.t.Helper()
	g.index++
	reply, _, err := resp.Parse(g.Apply(g.index, 1000, [][]byte{core.EncodeCommand(nil, 0, args)})[0])
	if err != nil {
		g.t.Fatal(err)
	}
	return reply
}

func (g *group) records() (records []*crossgroup.Record) {
	g.Inspect(0, func(tx *store.Tx) { records = crossgroup.Records(tx) })
	return records
}

func part(line string) []string {
	return (&commands.Transaction{Calls: []commands.Call{{Args: strings.Fields(line)}}}).Encode(false)
}

// eachVersion runs a test of the steps that release 0.3.0 proposed. They are in stored logs, and a
// transaction that was in flight during an upgrade ends at a later version.
func eachVersion(t *testing.T, test func(t *testing.T, version int)) {
	for version := features.V3; version <= features.Latest; version++ {
		t.Run(fmt.Sprint(version), func(t *testing.T) { test(t, version) })
	}
}

func TestVersion3TransactionCommits(t *testing.T) {
	eachVersion(t, func(t *testing.T, version int) {
		decider, other := newGroup(t, features.V3), newGroup(t, features.V3)
		held := &crossgroup.Claim{Terms: crossgroup.Terms{ID: "t", Keys: []string{"a"}}, Entry: crossgroup.InTurn}
		if !crossgroup.ParseHeld(held, other.do(crossgroup.Hold(held)...)).Unchanged {
			t.Fatal("the key was not held")
		}
		deciding := &crossgroup.Claim{Terms: crossgroup.Terms{ID: "t", Keys: []string{"b"}}, Entry: crossgroup.InTurn}
		deciding.Timed = true // which only Terms.V4 encodes
		reply := decider.do(crossgroup.Decide(deciding, &crossgroup.Outcome{}, part("INCR b"))...)
		if len(reply.Elems) != 1 || reply.Elems[0].Elems[0].Int != 1 {
			t.Fatalf("the decision is %v", reply)
		}
		decider.Inspect(0, func(tx *store.Tx) {
			text, _, _ := tx.On(store.Transactions).Get("ot")
			if decided := crossgroup.Records(tx)[0]; decided.V4 || crossgroup.ParseOutcome(resp.Bulk(text)).Time != 0 {
				t.Errorf("record %+v", decided)
			}
		})

		other.SetFeatureVersion(version)
		if reply := other.do("INCR", "a"); !reply.IsError() {
			t.Errorf("a held key was changed to %v", reply)
		}
		if reply := other.do(crossgroup.Finish("t", false, part("INCR a"), 0)...); reply.Elems[0].Int != 1 {
			t.Errorf("the part replied %v", reply)
		}
		if reply := other.do("INCR", "a"); reply.Int != 2 || len(other.records()) != 0 {
			t.Errorf("afterwards INCR replies %v, with the records %v", reply, other.records())
		}
	})
}

func TestOnlyVersion4KeepsPlainCommandsOutOfTheKeyspace(t *testing.T) {
	eachVersion(t, func(t *testing.T, version int) {
		for _, v4 := range []bool{false, version >= features.V4} {
			g := newGroup(t, version)
			g.do(crossgroup.Hold(&crossgroup.Claim{Terms: crossgroup.Terms{ID: "t", All: true, V4: v4}, Entry: crossgroup.InTurn})...)
			if reply := g.do("INCR", "a"); reply.IsError() != v4 {
				t.Errorf("V4 %v: INCR replies %v", v4, reply)
			}
			g.do(crossgroup.Finish("t", false, part("FLUSHDB"), 0)...)
			if reply := g.do("INCR", "a"); reply.Int != 1 {
				t.Errorf("V4 %v: afterwards INCR replies %v", v4, reply)
			}
		}
	})
}
