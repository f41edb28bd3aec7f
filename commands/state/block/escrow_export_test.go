package block

import (
	"fmt"
	"testing"

	"coordd/commands"
	"coordd/ring"
	"coordd/store"
)

func TestRevertEscrowsOnACopy(t *testing.T) {
	s := newScript(t)
	s.run("a wait BLPOP k 0", "b wait BLMOVE k l LEFT RIGHT 0", "c wait BZPOPMIN z 0", "d wait BLPOP sent 0", "e wait BLPOP deleted 0",
		"f wait BLMOVE taken t LEFT LEFT 0", "RPUSH taken x", "LPOP t",
		"RPUSH l old", "PEXPIRE l 5000", "RPUSH k x y", "ZADD z 1 m 2 n", "RPUSH sent x", "d claim", "RPUSH deleted x", "DEL deleted")
	before := s.engine.Hash()
	scratch := store.New(ring.SlotOf).Begin(1, 0)
	changed, failed := RevertEscrows(s.engine.Freeze().View(ring.SlotOf), scratch)
	got := map[string][]string{}
	for key := range changed {
		v, _ := commands.ValueAt(scratch, key)
		got[key] = v.Elems
	}
	deadline, _ := scratch.Deadline("l")
	if got, want := fmt.Sprint(got, failed, deadline-logTime), "map[k:[x y] l:[old] t:[] taken:[] z:[m n]] [taken] 5000"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if s.engine.Hash() != before {
		t.Error("the live state changed")
	}
}
