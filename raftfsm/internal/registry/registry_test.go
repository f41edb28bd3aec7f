package registry

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"coordd/raftfsm/internal/cluster"
)

func TestChangesSurviveASnapshot(t *testing.T) {
	r, ctx := New(), t.Context()
	c := &Client{r, func(_ context.Context, cmds [][]byte) ([][]byte, error) { return r.Apply(1, 0, cmds), nil }, func(context.Context) error { return nil }}
	a, b := cluster.Member{ID: "a", PeerAddr: "a:1"}, cluster.Member{ID: "b"}
	first, errFirst := c.SwapMeta(ctx, "k", "", "1", nil)
	second, errSecond := c.SwapMeta(ctx, "k", "", "2", nil)
	err := errors.Join(errFirst, errSecond, c.Register(ctx, a, "east"), c.MarkRemoved(ctx, "b"), c.Register(ctx, b, ""), c.SetDrained(ctx, "a", true))
	var snapshot bytes.Buffer
	_, errWrite := r.Freeze().WriteTo(&snapshot)
	restored := New()
	if err := errors.Join(err, errWrite, restored.Restore(&snapshot)); err != nil || !first || second {
		t.Fatalf("swapped %v and %v; error %v", first, second, err)
	}
	if !slices.Equal(restored.Members(), []cluster.Member{a}) || restored.Zone("a") != "east" || restored.MayLead("a") || restored.List(MetaPrefix)["k"] != "1" {
		t.Errorf("restored %v", restored.values)
	}
}
