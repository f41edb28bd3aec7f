package node

import (
	"context"
	"slices"
	"strconv"
	"time"

	"coordd/raftfsm"
	"coordd/server/internal/memory"
)

const (
	requestBudgetSetting = "request-max-memory"
	budgetInterval       = time.Second
)

// budgetExchange keeps a memory.Budget up to date with the other nodes.
type budgetExchange struct{ *memory.Budget }

func (b budgetExchange) serve(from string, request []byte) ([]byte, error) {
	bytes, err := strconv.ParseInt(string(request), 10, 64)
	if err == nil {
		b.SetPeer(from, bytes)
	}
	return nil, err
}

// run announces this node's budget until ctx ends. A node without a limit falls silent
// once every peer has heard that.
func (b budgetExchange) run(ctx context.Context, raft *raftfsm.Node) {
	unlimited := map[string]bool{} // the peers that know this node to have no limit
	announce := func() {
		members := raft.Members()
		b.KeepPeers(func(id string) bool {
			return slices.ContainsFunc(members, func(m raftfsm.Member) bool { return m.ID == id })
		})
		own := b.Own()
		if own < memory.MaxBudget {
			clear(unlimited)
		}
		ctx, cancel := context.WithTimeout(ctx, budgetInterval)
		defer cancel()
		for _, r := range raft.QueryPeers(ctx, budgetQuery, strconv.AppendInt(nil, own, 10), func(id string) bool { return unlimited[id] }) {
			unlimited[r.Node.ID] = r.Err == nil && own == memory.MaxBudget
		}
	}
	announce()
	every(ctx, budgetInterval, announce)
}
