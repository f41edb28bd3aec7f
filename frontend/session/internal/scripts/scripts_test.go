package scripts

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/shard"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// fakeGroup has at most one script, and counts its views.
type fakeGroup struct {
	shard.Group
	source string
	views  int
}

func (g *fakeGroup) Engine() *commands.Engine                 { return nil }
func (g *fakeGroup) ReadIndex(context.Context) (int64, error) { return 0, nil }

func (g *fakeGroup) View(_ context.Context, cmds [][]byte) ([]resp.Reply, error) {
	g.views++
	if _, args, _ := core.DecodeCommand(cmds[0]); args[0] == commands.ScriptSourceName {
		return []resp.Reply{resp.Bulk(g.source)}, nil
	}
	return []resp.Reply{resp.Int(int64(min(len(g.source), 1)))}, nil
}

func (g *fakeGroup) Propose(_ context.Context, cmds [][]byte) ([][]byte, error) {
	_, args, err := core.DecodeCommand(cmds[0])
	g.source = commands.DecodeRequest(args).Command[2]
	return nil, err
}

func TestAMissingScriptIsCopiedAndThenCheckedOncePerWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, target, views := &Copier{}, &fakeGroup{}, []int{}
		cluster := testnode.Fixed([]shard.Group{&fakeGroup{source: "return 1"}, target}, func(slot uint16) int { return int(slot) / 8192 })
		r := &routing.Router{Node: &routing.Node{Cluster: cluster, HasLeader: func(int) bool { return true }}}
		r.Refresh()
		for _, pause := range []time.Duration{0, 0, 0, Wait} {
			time.Sleep(pause)
			if err := c.Provide(t.Context(), r, 1, []string{"digest"}, nil); err != nil || target.source != "return 1" {
				t.Fatalf("the group has %q: %v", target.source, err)
			}
			views = append(views, target.views)
		}
		if want := []int{1, 2, 2, 3}; !slices.Equal(views, want) {
			t.Errorf("views after each call: %v, want %v", views, want)
		}
	})
}
