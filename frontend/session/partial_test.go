package session

import (
	"context"
	"slices"
	"testing"

	"coordd/frontend/shard"
	"coordd/resp"
)

// pagedCluster answers at most two commands of a partial view.
type pagedCluster struct {
	*movingRig
	asked []int // the number of commands in each view
	sent  []int // the bytes that the client had been sent by then
}

func (c *pagedCluster) Group(index int) shard.Group {
	return pagedGroup{c.movingRig.Group(index), c}
}

type pagedGroup struct {
	shard.Group
	cluster *pagedCluster
}

func (g pagedGroup) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	g.cluster.asked = append(g.cluster.asked, len(cmds))
	g.cluster.sent = append(g.cluster.sent, len(g.cluster.wire.out))
	if shard.IsPartial(ctx) {
		cmds = cmds[:min(len(cmds), 2)]
	}
	return g.Group.View(ctx, cmds)
}

func TestPartialRemoteReadsAreResumed(t *testing.T) {
	m := newMovingRig(t, 1)
	paged := &pagedCluster{movingRig: m}
	m.Host(0, false)
	m.serve("MSET a 1 c 3 d 4 e 5\nSETRANGE big 299999 x")
	m.handler.routes.Cluster = paged
	m.expect(t, "GET a\nGET big\nMGET c a\nGET d\nGET e", "$1|1|"+bigReply+"*2|$1|3|$1|1|$1|4|$1|5|")
	if want := []int{5, 3, 1}; !slices.Equal(paged.asked, want) {
		t.Fatalf("views of %v commands, want %v", paged.asked, want)
	}
	if paged.sent[1] == 0 {
		t.Error("the second view ran before the large reply of the first was sent")
	}
}
