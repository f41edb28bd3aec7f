package main

import (
	"strings"
	"testing"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/reshardplan"
	"coordd/server/servertest"
)

func TestReshard(t *testing.T) {
	crossSlotFails := servertest.WithSetting("redirect", "yes")
	nodes := servertest.StartCluster(t, 2, servertest.WithSetting("request-timeout", "20s"), crossSlotFails).Nodes
	for _, n := range nodes {
		conn, err := (&remote.Options{Addr: n.Addr()}).Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := conn.Call("SUNIONSTORE", "a\x1b", "b"); err != nil {
			t.Fatal(err)
		}
	}
	awaitClusterOutput(t, `SUNIONSTORE: 2 calls, for example on ["a\x1b" "b"]`, nodes[0], "reshard", "--groups", "3", "--dry-run")
	for _, c := range []struct{ args, answer, want string }{
		{"", "", "--groups needs a number from 1 to 64"},
		{"--groups 65", "", "--groups needs a number from 1 to 64"},
		{"--groups 2 --cancel", "", "cannot be combined"},
		{"--cancel", "", "no reshard is running"},
		{"--groups 2", "", "nothing was changed"},
		{"--groups 2", "no\n", "nothing was changed"},
		{"--groups 2 --dry-run --yes --json", "", `"current_groups": 1`},
		{"--groups 2", "y\n", "done: 8192 slots moved, and the cluster has 2 groups"},
		{"--groups 2", "", "nothing to move"},
		{"--groups 1 --yes --json", "", `"moved_slots": 8192`},
	} {
		var out strings.Builder
		root := rootCommand(&out, &out)
		root.SetIn(strings.NewReader(c.answer))
		root.SetArgs(append([]string{"cluster", "reshard", "--addr", nodes[1].Addr()}, strings.Fields(c.args)...))
		if err := root.ExecuteContext(t.Context()); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("reshard %s printed %q, want %q", c.args, &out, c.want)
		}
	}
}

func TestReshardProgressShowsOnlyLastingDelays(t *testing.T) {
	var out strings.Builder
	progress, now := reshardProgress{out: &out}, time.Now()
	plan := reshardplan.Plan{TotalSlots: 8, MovedSlots: 2, MoveID: 1, Move: &reshardplan.Move{From: 1, To: 2}}
	for _, plan.Error = range []string{"brief", "", "long", "long", "long"} {
		now = now.Add(reshardStallNotice / 2)
		progress.show(plan, now)
	}
	if want := " 25% (2/8 slots), moving from group 1 to 2\nwaiting: long\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
