package offline

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/replica/replicatest"
)

func TestASkippedCommandIsNotAppliedWhenItIsSentAgain(t *testing.T) {
	m := &replicatest.Machine{}
	f := fsm.NewOffline(1, m)
	f.Filter = (&skipper{selects: func(index uint64, _ int) bool { return index == 1 }}).filter
	for i, cmds := range [][][]byte{{[]byte("k bad")}, {[]byte("k bad"), []byte("k next")}} {
		e := entry.Entry{Kind: entry.Batch, Sections: []entry.Section{{Origin: "a", Cmds: cmds}}}
		if err := f.Apply([]*raft.Log{{Index: uint64(i + 1), Data: e.Encode()}}); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.Commands; !slices.Equal(got, []string{"", "k next"}) {
		t.Errorf("applied %v", got)
	}
}

func TestParseSkip(t *testing.T) {
	for _, text := range []string{"0:1", "1:17:2", "64:17:2-201"} {
		if s, err := ParseSkip(text); err != nil || s.String() != text {
			t.Errorf("%s: got %v, %v", text, s, err)
		}
	}
	for _, text := range []string{"", "1", "1:0", "1:17:", "1:17:0", "1:17:3-2", "1:17:2-", "1:17:2:3", "-1:17"} {
		if s, err := ParseSkip(text); err == nil {
			t.Errorf("%q: got %v", text, s)
		}
	}
}
