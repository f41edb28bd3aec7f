package memory

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"coordd/commands"
	"coordd/internal/wait"
	"coordd/raftfsm"
)

// MaxBudget is the budget of a node without memory limits.
const MaxBudget = commands.MaxBudget

const (
	minBudget          = 1 << 20 // so that no setting locks out the command that would raise it
	derivedBudgetFloor = 16 << 20
)

// Budget is the memory that one request may use: request-max-memory. Every replica executes
// a write, so it is the smallest budget of any node. It is safe for concurrent use.
type Budget struct {
	container int64 // bytes
	least     atomic.Int64

	mu    sync.Mutex // guards the rest
	own   int64
	peers map[string]int64 // by node ID
}

// NewBudget returns the budget of a node whose container has the given limit in bytes.
func NewBudget(container int64) *Budget {
	b := &Budget{container: container, peers: map[string]int64{}}
	b.Configure(0, 0)
	return b
}

// ContainerLimit returns the memory limit of the process's cgroup, or math.MaxInt64.
func ContainerLimit() int64 {
	limit, err := memlimit.FromCgroup()
	if err != nil { // no limit, or no cgroups
		return math.MaxInt64
	}
	return int64(min(limit, math.MaxInt64))
}

// Bytes returns the cluster's budget.
func (b *Budget) Bytes() int { return int(b.least.Load()) }

// Own returns this node's budget.
func (b *Budget) Own() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own
}

// Configure takes the values of request-max-memory and maxmemory; 0 means not set.
func (b *Budget) Configure(setting, maxMemory int64) {
	if setting == 0 {
		setting = b.container / 16
		if maxMemory > 0 {
			setting = min(setting, maxMemory/4)
		}
		setting = max(setting, derivedBudgetFloor)
	}
	b.change(func() { b.own = min(max(setting, minBudget), MaxBudget) })
}

// SetPeer records the budget of another node.
func (b *Budget) SetPeer(id string, bytes int64) { b.change(func() { b.peers[id] = bytes }) }

// KeepPeers forgets the nodes that are no longer members. One that is merely down still
// counts, because it will replay what it missed.
func (b *Budget) KeepPeers(isMember func(id string) bool) {
	b.change(func() { maps.DeleteFunc(b.peers, func(id string, _ int64) bool { return !isMember(id) }) })
}

func (b *Budget) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
	least := b.own
	for _, bytes := range b.peers {
		least = min(least, bytes)
	}
	b.least.Store(least)
}

// BudgetQuery is the peer query by which a node announces its budget, in decimal.
const BudgetQuery = "request-budget"

// Peers is the part of shards.Raft that a Budget uses.
type Peers interface {
	Members() []raftfsm.Member
	Query(ctx context.Context, timeout time.Duration, name string, request []byte, skip func(string) bool) []raftfsm.QueryResult
}

// Serve answers BudgetQuery.
func (b *Budget) Serve(from string, request []byte) ([]byte, error) {
	bytes, err := strconv.ParseInt(string(request), 10, 64)
	if err == nil {
		b.SetPeer(from, bytes)
	}
	return nil, err
}

// Announce sends this node's budget every second, until ctx ends. A node without a limit stops
// once every peer has heard that.
func (b *Budget) Announce(ctx context.Context, peers Peers) {
	unlimited := map[string]bool{} // the peers that know this node to have no limit
	announce := func() {
		members, own := peers.Members(), b.Own()
		b.KeepPeers(func(id string) bool {
			return slices.ContainsFunc(members, func(m raftfsm.Member) bool { return m.ID == id })
		})
		if own < MaxBudget {
			clear(unlimited)
		}
		for _, r := range peers.Query(ctx, time.Second, BudgetQuery, strconv.AppendInt(nil, own, 10), func(id string) bool { return unlimited[id] }) {
			unlimited[r.Node.ID] = r.Err == nil && own == MaxBudget
		}
	}
	announce()
	wait.Every(ctx, time.Second, announce)
}
