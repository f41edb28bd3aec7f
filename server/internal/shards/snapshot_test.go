package shards

import (
	"log/slog"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/store"
)

func TestReplicaInstallsSnapshot(t *testing.T) {
	var entries []commands.Effects
	for i := range uint64(5) {
		entries = append(entries, commands.Effects{Index: i + 1, Emitted: []any{note("me")}, Touched: []store.Touch{{Key: "k"}}})
	}
	withGap := []commands.Effects{entries[0], {Restored: true}, entries[3], entries[4]}
	for _, c := range []struct {
		name        string
		placed      bool
		leaderLacks uint64
		want        []commands.Effects
		logged      string
	}{
		{"the leader fills the gap", true, 1, entries, ""},
		{"the leader lacks an entry", true, 2, withGap, "the leader's history"},
		{"no history without placement", false, 3, withGap, "installed a snapshot"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log strings.Builder
			r := newReceiver(t)
			r.cluster.cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
			r.cluster.placed.Store(c.placed)
			r.WantTouched()
			local := &replica{engine: commands.NewEngine(commands.NewTable(), store.New(ring.SlotOf))}
			r.replica.Store(local)
			r.adopt(local)
			r.cluster.raft.Store(&raftfsm.Node{})

			r.applied(local, &entries[0])
			local.engine.Apply(3, 0, nil)
			r.applied(local, &commands.Effects{Restored: true})
			r.applied(local, &entries[3])
			if !r.adopt(local) {
				var leader history
				for leader.reset(c.leaderLacks); leader.last < 3; {
					leader.add(&entries[leader.last], 0, emittedBytes)
				}
				r.ask(&leader, pageBytes)()
				r.adopt(local)
			}
			r.applied(local, &entries[4])

			r.expect(c.want...)
			if got := log.String(); !strings.Contains(got, c.logged) || c.logged == "" && got != "" {
				t.Errorf("logged %q, want %q", got, c.logged)
			}
		})
	}
}
