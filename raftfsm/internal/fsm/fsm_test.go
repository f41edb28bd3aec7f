package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"coordd/internal/features"
	"coordd/internal/testhook"
	"coordd/internal/varint"
	"coordd/raftfsm/internal/entry"
)

// applier is a machine that records its commands, and the replies that its FSM delivers.
type applier struct {
	Machine
	fsm  *FSM
	seen []string
	got  map[uint64]string
}

func newApplier() *applier {
	a := &applier{got: map[uint64]string{}}
	a.fsm = NewOffline(1, a)
	a.fsm.hooks.Deliver = func(_ string, _, first uint64, replies [][]byte) {
		for i, r := range replies {
			a.got[first+uint64(i)] = string(r)
		}
	}
	return a
}

func (a *applier) NextDeadline() int64 { return 0 }

func (a *applier) Apply(_ uint64, _ int64, cmds [][]byte) (replies [][]byte) {
	for _, c := range cmds {
		a.seen, replies = append(a.seen, string(c)), append(replies, []byte("re:"+string(c)))
	}
	return replies
}

func (a *applier) apply(sections ...entry.Section) {
	e := entry.Entry{Kind: entry.Batch, Sections: sections}
	if err := a.fsm.Apply([]*raft.Log{{Index: a.fsm.Applied() + 1, Data: e.Encode()}}); err != nil {
		panic(err)
	}
}

func cmdsOf(first, next uint64) (out [][]byte) {
	for n := first; n < next; n++ {
		out = append(out, fmt.Append(nil, n))
	}
	return out
}

// TestWindowAppliesEachCommandOnceInOrder sends ranges of one origin's commands
// over and over, in any order, with gaps and with acknowledgements.
func TestWindowAppliesEachCommandOnceInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := newApplier()
		const last = 40
		acked := uint64(1)
		for range rapid.IntRange(1, 60).Draw(t, "sends") {
			first := rapid.Uint64Range(acked, last).Draw(t, "first")
			next := rapid.Uint64Range(first+1, last+1).Draw(t, "next")
			a.apply(entry.Section{Origin: "n", Start: 1, Acked: acked, First: first, Cmds: cmdsOf(first, next)})
			for acked < last && a.got[acked] != "" && rapid.Bool().Draw(t, "ack") {
				acked++
			}
		}
		a.apply(entry.Section{Origin: "n", Start: 1, Acked: acked, First: acked, Cmds: cmdsOf(acked, last+1)})
		for n := uint64(1); n <= last; n++ {
			if a.seen[n-1] != fmt.Sprint(n) || a.got[n] != "re:"+fmt.Sprint(n) {
				t.Fatalf("command %d: applied as %q, answered %q", n, a.seen[n-1], a.got[n])
			}
		}
		if len(a.seen) != last {
			t.Fatalf("%d commands applied, want %d", len(a.seen), last)
		}
	})
}

func TestWindowRefusesAnEarlierStart(t *testing.T) {
	a := newApplier()
	a.apply(entry.Section{Origin: "n", Start: 1, Acked: 1, First: 1, Cmds: cmdsOf(1, 3)})
	a.apply(entry.Section{Origin: "n", Start: 2, Acked: 1, First: 1, Cmds: cmdsOf(10, 11)})
	a.apply(entry.Section{Origin: "n", Start: 1, Acked: 1, First: 3, Cmds: cmdsOf(3, 4)})
	if want := []string{"1", "2", "10"}; !slices.Equal(a.seen, want) {
		t.Fatalf("applied %q, want %q: a delayed command of an earlier start counts as new", a.seen, want)
	}
}

func TestWindowsSurviveASnapshot(t *testing.T) {
	a := newApplier()
	a.apply(entry.Section{Origin: "n", Start: 3, Acked: 1, First: 1, Cmds: cmdsOf(1, 6)})
	a.apply(entry.Section{Origin: "m", Start: 1, Acked: 1, First: 1, Cmds: cmdsOf(1, 2)})
	d := varint.Reader{Rest: a.fsm.windows.Append(nil)}
	b := newApplier()
	b.fsm.windows = entry.ReadWindows(&d)
	if d.Err != nil {
		t.Fatal("windows do not parse")
	}
	b.apply(entry.Section{Origin: "n", Start: 3, Acked: 2, First: 2, Cmds: cmdsOf(2, 7)})
	if want := []string{"6"}; !slices.Equal(b.seen, want) || b.got[2] != "re:2" {
		t.Fatalf("after the snapshot: applied %q, want %q; reply to 2 is %q", b.seen, want, b.got[2])
	}
}

// Entries of any origins and numbers, in any order, leave one reply for each unacknowledged
// number, and windows that survive a snapshot.
func FuzzEntries(f *testing.F) {
	pack := func(sections ...entry.Section) (b []byte) {
		for _, s := range sections {
			b = s.Append(b)
		}
		return b
	}
	f.Add(pack(entry.Section{Origin: "a", Start: 1, Acked: 1, First: 1, Cmds: cmdsOf(1, 4)}, entry.Section{Origin: "a", Start: 1, Acked: 3, First: 2, Cmds: cmdsOf(2, 6)}))
	f.Add(pack(entry.Section{Origin: "a", Start: 1, Acked: 1, First: 1, Cmds: cmdsOf(1, 3)}, entry.Section{Origin: "b", Start: 9, Acked: 5, First: 7, Cmds: cmdsOf(7, 8)}, entry.Section{Origin: "a", Start: 2, Acked: 1, First: 1}))
	f.Add(pack(entry.Section{Origin: "a", Start: 1, Acked: 1<<64 - 1, First: 1<<64 - 1, Cmds: cmdsOf(0, 2)}))
	f.Fuzz(func(t *testing.T, b []byte) {
		a := newApplier()
		for r := (varint.Reader{Rest: b}); r.More(); {
			a.apply(entry.ReadSection(&r), entry.ReadSection(&r))
		}
		for origin, w := range a.fsm.windows {
			if w.Acked > w.Next || uint64(len(w.Replies)) != w.Next-w.Acked {
				t.Fatalf("%q: %d replies of [%d,%d)", origin, len(w.Replies), w.Acked, w.Next)
			}
		}
		kept := a.fsm.windows.Append(nil)
		r := varint.Reader{Rest: kept}
		if restored := entry.ReadWindows(&r); r.Err != nil || !bytes.Equal(restored.Append(nil), kept) {
			t.Fatalf("the windows came back as %q", restored.Append(nil))
		}
	})
}

func TestHashesRevealDivergence(t *testing.T) {
	run := func(cmds ...string) *FSM {
		a := newApplier()
		for i, cmd := range cmds {
			a.apply(entry.Section{Origin: "n", First: uint64(i), Cmds: [][]byte{[]byte(cmd)}})
		}
		return a.fsm
	}
	for want, other := range map[Verdict]*FSM{Same: run("a"), Differs: run("x", "b"), Unknown: run("a", "b", "c")} {
		if got := run("a", "b").Compare(other.Hashes()); got != want {
			t.Errorf("got verdict %d, want %d", got, want)
		}
	}
}

// A length that does not fit its four bytes must not be cut to them.
func TestASnapshotSaysHowLongItsHeaderIs(t *testing.T) {
	if size, err := headerSize(1<<32 - 1); err != nil || string(size) != "\xff\xff\xff\xff" {
		t.Errorf("%x, %v", size, err)
	}
	if size, err := headerSize(1 << 32); err == nil {
		t.Errorf("4 GiB are said to be %x", size)
	}
}

// backlogged is a machine that always has something due.
type backlogged struct{ *applier }

func (backlogged) NextDeadline() int64 { return 1 }

func TestReadWaitsUntilTheMachineHasTheTime(t *testing.T) {
	f := NewOffline(1, backlogged{newApplier()})
	f.Seed(1, features.V5, 10, 0)
	var waits []bool
	f.hooks.Trace = func(testhook.Stage, uint32, [][]byte) { waits = append(waits, f.ReadNeedsTick(20)) }
	tick := entry.Entry{Kind: entry.Tick, Now: 20}
	if err := f.Apply([]*raft.Log{{Index: 2, Data: tick.Encode()}}); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(waits, []bool{true, false}) {
		t.Errorf("a read waits before and after the machine's Apply: %v, want only before", waits)
	}
}
