package raftfsm

import (
	"context"
	"fmt"
	"testing"

	"coordd/internal/testing/testwait"
)

func TestQueryPeers(t *testing.T) {
	hung, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	nodes := startCluster(t, 3, func(cfg *Config) {
		cfg.Queries = map[string]QueryHandler{
			"echo": func(from string, request []byte) ([]byte, error) { return append(request, from...), nil },
			"hang": func(string, []byte) ([]byte, error) { giveUp(); <-t.Context().Done(); return nil, nil },
		}
	})
	n := nodes[0]
	testwait.Until(t, "a reply from the node that is not skipped", func() bool {
		r := n.QueryPeers(t.Context(), "echo", []byte("a\nb"), func(id string) bool { return id == nodes[1].ID() })
		return len(r) == 1 && r[0].Node.ID == nodes[2].ID() && string(r[0].Reply) == "a\nb"+n.ID()
	})
	testwait.Until(t, "an unknown query is refused", func() bool {
		return fmt.Sprint(n.QueryPeers(t.Context(), "newer", nil, nil)[0].Err) == `unknown query "newer"`
	})
	nodes[1].stop()
	if r := n.QueryPeers(hung, "hang", nil, nil); len(r) != 2 || r[0].Err == nil || r[1].Err == nil {
		t.Errorf("a stopped and a hung node gave %+v", r)
	}
}
