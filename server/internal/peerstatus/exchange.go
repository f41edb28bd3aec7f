// Package peerstatus is the status exchange between servers. It carries what must stay outside
// the log: cluster and Sentinel ports, request budgets and the signals for backpressure. It needs no quorum.
//
// A node swaps its Status with each peer every second, and at once when it changes. Two nodes
// that both have nothing to report stop asking.
package peerstatus

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

const (
	statusQuery = "status"

	swapInterval = time.Second
	swapTimeout  = 500 * time.Millisecond // also delays the start if a peer hangs

	placedCheck    = 25 * time.Millisecond // how often a busy node samples its own status
	unplacedCheck  = 100 * time.Millisecond
	repeatInterval = 250 * time.Millisecond // while it is under pressure
	pressureExpiry = 3 * time.Second
)

// Status is what a node reports about itself.
type Status struct {
	Ports    Ports    `json:",omitzero"`
	Budget   int64    `json:",omitzero"` // request-max-memory in bytes; 0 if it is not known
	Pressure Pressure `json:",omitzero"`
	DNS      DNS      `json:",omitzero"`
	Leaving  bool     `json:",omitzero"` // it has closed its client ports, and waits to be removed

	DirectoryLost bool `json:",omitzero"`

	Clients Clients `json:",omitzero"`

	SentinelPorts Ports `json:",omitzero"`
}

// Clients is what other nodes must know before they route clients to a node.
type Clients struct {
	Crowded bool   `json:",omitzero"` // it is short of connections
	Carry   uint64 `json:",omitzero"` // what the counter of its client IDs has added to its process number
}

// DNS says which pools a node serves over DNS.
type DNS struct {
	On     bool
	Prefix string
}

// quiet reports whether s means the same to a peer as no status.
func (s Status) quiet() bool { return s == Status{} || s == Status{Budget: core.MaxBudget} }

// Ports are the cluster ports or the Sentinel ports that a node advertises; 0 means none.
type Ports struct {
	Main int `json:"port,omitempty"`
	TLS  int `json:"tls,omitempty"`
}

// Pressure is what a node is short of. The zero value means that all is well.
type Pressure struct {
	Full    shards.Set // the groups that must not grow
	Lagging bool       // writers outpace eviction

	Shortage core.Shortage `json:",omitempty"`
	Short    shards.Set    `json:",omitempty"` // the groups that Shortage applies to
}

// message is both the request and the reply of statusQuery, which can overtake each other.
type message struct {
	Status
	Run     string // differs for each start of the node
	Version uint64 // counts the changes in one run
}

type peer struct {
	message
	heard time.Time // when Pressure arrived
	knows uint64    // the last Version of this node that it has acknowledged
}

// Raft is the part of shards.Raft that an Exchange uses.
type Raft interface {
	Placed() bool
	Members() []raftfsm.Member
	IsDown(node string) bool
	Query(ctx context.Context, timeout time.Duration, name string, request []byte, skip func(string) bool) []raftfsm.QueryResult
}

// Config connects an Exchange to its node.
type Config struct {
	Raft          Raft
	RunID         string
	Ports         Ports
	SentinelPorts Ports
	DNS           DNS
	Budget        func() int64 // neither this nor Pressure is called before Swap or Run
	Pressure      func() Pressure
	Leaving       func() bool
	DirectoryLost func() bool
	Clients       func() Clients    // never called concurrently
	OnBudget      func(least int64) // receives the smallest budget of any peer
}

// Exchange holds the status of every node. It is safe for concurrent use.
type Exchange struct {
	cfg      Config
	pressure atomic.Pointer[[]Pressure] // see PeerPressure
	sampling sync.Mutex                 // keeps samples in order; Config.Pressure may wait for the engines

	mu    sync.Mutex // guards all below
	own   message
	peers map[string]peer // by node ID
}

// New returns an Exchange that knows no peers yet.
func New(cfg Config) *Exchange {
	if !cfg.DNS.On {
		cfg.DNS = DNS{} // see quiet
	}
	initial := Status{Ports: cfg.Ports, SentinelPorts: cfg.SentinelPorts}
	x := &Exchange{cfg: cfg, own: message{Status: initial, Run: cfg.RunID}, peers: map[string]peer{}}
	x.pressure.Store(new([]Pressure))
	return x
}

// PeerPorts returns the cluster ports of another node.
func (x *Exchange) PeerPorts(id string) Ports { return x.peer(id).Ports }

// PeerSentinelPorts returns the Sentinel ports of another node.
func (x *Exchange) PeerSentinelPorts(id string) Ports { return x.peer(id).SentinelPorts }

// PeerClients returns the Config.RunID and Status.Clients of another node. runID is "" if it has not been heard yet.
func (x *Exchange) PeerClients(id string) (runID string, clients Clients) {
	p := x.peer(id)
	return p.Run, p.Clients
}

// PeerIsLeaving returns the Status.Leaving of another node.
func (x *Exchange) PeerIsLeaving(id string) bool { return x.peer(id).Leaving }

// PeerHasLostDirectory returns the Status.DirectoryLost of another node.
func (x *Exchange) PeerHasLostDirectory(id string) bool { return x.peer(id).DirectoryLost }

// PeerPressure returns the reports of the other nodes that are short of something. It takes no lock.
func (x *Exchange) PeerPressure() []Pressure { return *x.pressure.Load() }

// DNSPrefixes returns the key prefixes of the pools that any node serves over DNS.
func (x *Exchange) DNSPrefixes() (prefixes []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.cfg.DNS.On {
		prefixes = append(prefixes, x.cfg.DNS.Prefix)
	}
	for _, p := range x.peers {
		if p.DNS.On {
			prefixes = append(prefixes, p.DNS.Prefix)
		}
	}
	return prefixes
}

func (x *Exchange) peer(id string) peer {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.peers[id]
}

// Queries returns the handlers for raftfsm.Config.Queries.
func (x *Exchange) Queries() map[string]raftfsm.QueryHandler {
	return map[string]raftfsm.QueryHandler{statusQuery: x.serve}
}

func (x *Exchange) serve(from string, body []byte) ([]byte, error) {
	if err := x.receive(from, body); err != nil {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return json.Marshal(x.own)
}

func (x *Exchange) receive(from string, body []byte) error {
	var m message
	if err := json.Unmarshal(body, &m); err != nil {
		return err
	}
	x.update(from, func(p *peer) {
		if m.Run != p.Run || m.Version >= p.Version {
			m.Budget = cmp.Or(m.Budget, p.Budget)
			p.message, p.heard = m, time.Now()
		}
	})
	return nil
}

// update changes the record of a peer, and recomputes what is derived from all of them.
func (x *Exchange) update(id string, change func(*peer)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.peers[id]
	change(&p)
	x.peers[id] = p
	x.combine()
}

// combine requires mu.
func (x *Exchange) combine() {
	var pressure []Pressure
	least := int64(core.MaxBudget)
	for _, p := range x.peers {
		if p.Pressure != (Pressure{}) && time.Since(p.heard) <= pressureExpiry {
			pressure = append(pressure, p.Pressure)
		}
		least = min(least, cmp.Or(p.Budget, least))
	}
	x.pressure.Store(&pressure)
	x.cfg.OnBudget(least)
}

// sample returns this node's current status. It also expires the peers' pressure.
func (x *Exchange) sample() message {
	x.sampling.Lock()
	defer x.sampling.Unlock()
	s := Status{x.cfg.Ports, x.cfg.Budget(), x.cfg.Pressure(), x.cfg.DNS, x.cfg.Leaving(), x.cfg.DirectoryLost(), x.cfg.Clients(), x.cfg.SentinelPorts}
	x.mu.Lock()
	defer x.mu.Unlock()
	if s != x.own.Status {
		x.own.Status = s
		x.own.Version++
	}
	if len(x.PeerPressure()) > 0 {
		x.combine()
	}
	return x.own
}

// Run keeps the status of all nodes current until ctx ends.
func (x *Exchange) Run(ctx context.Context, activity *wait.Activity) {
	var swaps sync.WaitGroup // apart from the loop below, which a node that is down must not delay
	defer swaps.Wait()
	swaps.Go(func() { wait.EveryTick(ctx, swapInterval, func() { x.Swap(ctx) }) })
	var sent uint64
	var sentAt time.Time
	report := func() {
		if own := x.sample(); own.Version != sent || own.Pressure != (Pressure{}) && time.Since(sentAt) >= repeatInterval {
			sent, sentAt = own.Version, time.Now()
			x.send(ctx, repeatInterval, own, x.cfg.Raft.IsDown)
		}
	}
	activity.Poll(ctx, unplacedCheck, nil, func() bool {
		report()
		return !x.cfg.Raft.Placed()
	})
	activity.Every(ctx, placedCheck, report)
}

// Swap exchanges status once with each peer, unless neither side has anything to report.
func (x *Exchange) Swap(ctx context.Context) {
	x.dropFormerBudgets()
	own := x.sample()
	x.send(ctx, swapTimeout, own, func(id string) bool {
		p := x.peer(id)
		return p.knows == own.Version && own.quiet() && p.quiet()
	})
}

// dropFormerBudgets forgets the budgets of nodes that are no longer members. That of a node which
// is merely down still counts, because it will replay what it missed.
func (x *Exchange) dropFormerBudgets() {
	members := x.cfg.Raft.Members()
	x.mu.Lock()
	defer x.mu.Unlock()
	for id, p := range x.peers {
		if !slices.ContainsFunc(members, func(m raftfsm.Member) bool { return m.ID == id }) {
			p.Budget = 0
			if x.peers[id] = p; time.Since(p.heard) > time.Hour {
				delete(x.peers, id)
			}
		}
	}
	x.combine()
}

func (x *Exchange) send(ctx context.Context, timeout time.Duration, own message, skip func(id string) bool) {
	body, _ := json.Marshal(own) // numbers and strings always encode
	for _, r := range x.cfg.Raft.Query(ctx, timeout, statusQuery, body, skip) {
		if r.Err == nil && x.receive(r.Node.ID, r.Reply) == nil {
			x.update(r.Node.ID, func(p *peer) { p.knows = own.Version })
		}
	}

}
