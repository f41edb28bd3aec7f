package memory

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"coordd/commands/core"
)

// MaxBudget is the budget of a node without memory limits.
const MaxBudget = core.MaxBudget

const (
	minBudget          = 1 << 20 // so that no setting locks out the command that would raise it
	derivedBudgetFloor = 16 << 20
)

// Budget is the memory that one request may use: request-max-memory. Every replica executes
// a write, so it is the smallest budget of any node. It is safe for concurrent use.
type Budget struct {
	container  int64 // bytes
	own, peers atomic.Int64
	headroom   atomic.Int64 // the larger of own and its default, for which the node has memory
}

// NewBudget returns the budget of a node whose container has the given limit in bytes.
func NewBudget(container int64) *Budget {
	b := &Budget{container: container}
	b.SetPeers(MaxBudget)
	b.Configure(0, 0)
	return b
}

// ContainerLimit returns the memory limit of the process's cgroup, or math.MaxInt64.
var ContainerLimit = sync.OnceValue(func() int64 {
	limit, err := memlimit.FromCgroup()
	if err != nil { // no limit, or no cgroups
		return math.MaxInt64
	}
	return int64(min(limit, math.MaxInt64))
})

// Bytes returns the cluster's budget.
func (b *Budget) Bytes() int { return int(min(b.own.Load(), b.peers.Load())) }

// Headroom returns the budget that this node is sized for, which a low setting does not reduce.
func (b *Budget) Headroom() int { return int(b.headroom.Load()) }

// Own returns this node's budget.
func (b *Budget) Own() int64 { return b.own.Load() }

// Configure takes the values of request-max-memory and maxmemory; 0 means not set.
func (b *Budget) Configure(setting, maxMemory int64) {
	derived := b.container / 16
	if maxMemory > 0 {
		derived = min(derived, maxMemory/4)
	}
	derived = min(max(derived, derivedBudgetFloor), MaxBudget)
	b.own.Store(min(max(cmp.Or(setting, derived), minBudget), MaxBudget))
	b.headroom.Store(max(derived, b.own.Load()))
}

// SetPeers takes the smallest budget of the other nodes.
func (b *Budget) SetPeers(least int64) { b.peers.Store(least) }
