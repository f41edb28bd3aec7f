package raftfsm

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/peer"
)

// TestWhatWasForwardedIsNotForwardedAgain: a node that does not lead ends the stream of one
// that thinks it does, rather than send on what comes.
func TestWhatWasForwardedIsNotForwardedAgain(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	lead := leaderOf(t, nodes, 1)
	from, to := nodes[(lead+1)%3], nodes[(lead+2)%3]
	conn, err := from.dialer.Dial(peer.Forward, 1, to.self, patience)
	switch {
	case err == nil:
		f := peer.NewFrames(conn)
		defer f.Close()
		s := entry.Section{Origin: from.ID(), Start: from.Start() + 1, First: 1, Cmds: oneCmd("k forwarded")}
		_ = f.Send(s.Append) // or the stream is over already
		if b, err := f.Receive(); err == nil {
			t.Errorf("a node that does not lead answers %q", b)
		}
	case !errors.Is(err, io.EOF): // else it was over before it had begun
		t.Fatal(err)
	}
	if got := read(t, nodes[lead], "k"); len(got) != 0 {
		t.Errorf("what it was sent was applied: %v", got)
	}
}

func shortly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// TestASameIDOnAnEmptyDiskIsRefused: a node that has kept its name and nothing
// else would vote as if it had promised nothing.
func TestASameIDOnAnEmptyDiskIsRefused(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	propose(t, nodes[0], "k w")
	victim := nodes[2]
	victim.stop()
	for _, name := range []string{"stable", "group-0", "group-1"} {
		if err := os.RemoveAll(filepath.Join(victim.cfg.Dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := tryStart(t, victim.cfg)
	requireDamage(t, err, harm{says: "stable.db is damaged: it is missing"}, victim.cfg.Dir)
}
