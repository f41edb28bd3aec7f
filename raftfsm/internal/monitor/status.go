// Package monitor is what a node knows about the other nodes, all from one status exchange.
//
// Each second every node asks all others for their status (survey.go). The replies feed the
// failure detector, divergence detection, clock synchronization and feature version upgrades.
// The same request, limited to one group or to the groups that a node leads, serves membership
// changes and the search for leaders.
package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"coordd/internal/features"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// Request is the body of rpc.Status. The zero value asks about all groups.
type Request struct {
	Group  *uint32               `json:"group,omitempty"`  // only this group, and whether it can take over
	Led    bool                  `json:"led,omitempty"`    // only the groups that the node leads, with their configurations
	Hashes map[uint32]fsm.Hashes `json:"hashes,omitempty"` // of the caller's replicas, for comparison
}

// probeBytes is the least size of a request that judges a voter, and of its reply. It is more than
// an Ethernet frame, so that a link that drops full-sized packets fails the exchange.
const probeBytes = 1600

// encode returns a request or report as JSON, padded for a periodic survey and for Progress.
func (r Request) encode(message any) []byte {
	body, _ := json.Marshal(message) // strings and numbers always marshal
	if len(r.Hashes) == 0 && r.Group == nil {
		return body
	}
	return append(body, bytes.Repeat([]byte{' '}, max(probeBytes-len(body), 0))...)
}

// Report is a node's status.
type Report struct {
	Supported int              `json:"supported"` // highest feature version of its binary
	Allowed   int              `json:"allowed"`   // the same, limited by max-feature-version
	Wall      int64            `json:"wall"`      // Unix ms
	Groups    map[uint32]Group `json:"groups"`
	CPU       CPUState         `json:"cpu,omitempty"`
	Yields    bool             `json:"yields,omitempty"` // it should not lead: it is stopping, or has lost its directory

	sent, received time.Duration // on the caller's monotonic clock
}

// Group is the status of one replica.
type Group struct {
	LogTime int64       `json:"time,omitempty"` // µs; 0 if the node does not know it
	Leader  bool        `json:"leader,omitempty"`
	Applied uint64      `json:"applied,omitempty"`
	Verdict fsm.Verdict `json:"verdict,omitempty"` // on Request.Hashes

	Term    uint64           `json:"term,omitempty"` // for Request.Led
	Servers []cluster.Server `json:"servers,omitempty"`

	// For Request.Group.
	Unavailable string `json:"unavailable,omitempty"` // why it should neither take over nor count for a quorum
	CutOff      bool   `json:"cut_off,omitempty"`     // it cannot reach a majority, so it would lose an election

	SnapshotBytes int64 `json:"snapshot_bytes,omitempty"` // received so far, during a transfer
}

// Config connects a Monitor to its node.
type Config struct {
	Context context.Context // ends when the node stops
	Self    cluster.Member
	Peers   rpc.Client
	Clock   clock.Source
	Idle    cluster.Idle
	Log     *slog.Logger

	Nodes    func() map[string]cluster.Member // all known nodes, by ID
	Replicas func() []*replica.Replica        // the open ones, by ascending ID
	Placed   func() bool                      // two nodes may have no data group in common
	Allowed  func() int                       // see Report
	Yields   func() bool                      // see Report

	OnSurvey     func(Survey)
	OnDivergence func(group uint32) // this node's state differs from the majority's
}

// Monitor exchanges status with the other nodes.
type Monitor struct {
	FailureDetector
	Witness Witness
	Inbound Inbound
	CPU     CPU

	surveys FailureDetector // counts only answers to periodic requests
	cfg     Config
	last    atomic.Pointer[Survey]
}

// New returns a Monitor that answers other nodes through s.
func New(cfg Config, s *rpc.Server) *Monitor {
	m := &Monitor{cfg: cfg}
	s.HandleInline(rpc.Status, func(r rpc.Request, respond peer.Respond) {
		var req Request
		if err := json.Unmarshal(r.Body, &req); err != nil {
			respond(nil, err)
			return
		}
		respond(req.encode(m.serve(r, req)), nil)
	})
	return m
}

func (m *Monitor) serve(r rpc.Request, req Request) Report {
	if !r.Member {
		return m.report(Request{})
	}
	m.Inbound.polledBy(r.From.Node)
	for group, hashes := range req.Hashes {
		m.Witness.note(r.From.Node, group, hashes.Latest.Index)
	}
	return m.report(req)
}

func (m *Monitor) report(req Request) Report {
	report := Report{Supported: features.Latest, Allowed: m.cfg.Allowed(), Groups: map[uint32]Group{}, sent: m.cfg.Clock.Monotonic()}
	report.Wall, report.CPU = m.cfg.Clock.Wall(), m.CPU.state()
	report.Yields = m.cfg.Yields()
	for _, r := range m.cfg.Replicas() {
		term := r.ServingTerm()
		if req.Group != nil && r.ID != *req.Group || req.Led && term == 0 {
			continue
		}
		g := Group{Leader: r.Leads(), Applied: r.Applied(), Verdict: r.Compare(req.Hashes[r.ID])}
		if us, synced := r.Clock.Micros(); synced {
			g.LogTime = us
		}
		if req.Led {
			g.Term, g.Servers = term, r.Servers()
		}
		if req.Group != nil {
			m.addReadiness(&g, r)
		}
		report.Groups[r.ID] = g
	}
	report.received = m.cfg.Clock.Monotonic()
	return report
}

func (m *Monitor) addReadiness(g *Group, r *replica.Replica) {
	if r.Transport.ReceivingSnapshot() {
		g.SnapshotBytes = r.Snapshots.Unfinished()
	}
	switch g.CutOff = !m.hearsMajority(r.Voters()) || !m.surveys.hearsMajority(r.Voters()); {
	case m.cfg.Context.Err() != nil:
		g.Unavailable = cluster.ErrStopping.Error()
	case r.Retiring.Load():
		g.Unavailable = cluster.ErrNoReplica.Error()
	case r.Abstains():
		g.Applied = 0
	case r.Transport.DiskStalled():
		g.Unavailable = transport.ErrDiskStalled.Error()
	}
}

// Ask returns the status of a node, which may be this one.
func (m *Monitor) Ask(node cluster.Member, req Request, timeout time.Duration) (Report, error) {
	if node.ID == m.cfg.Self.ID {
		return m.report(req), nil
	}
	report := Report{sent: m.cfg.Clock.Monotonic()}
	reply, err := m.cfg.Peers.Call(node, rpc.Status, req.encode(req), timeout)
	if report.received = m.cfg.Clock.Monotonic(); err == nil {
		err = json.Unmarshal(reply, &report)
	}
	return report, err
}

// ProbeTimeout is how long a node may take to report its progress before it counts as down.
const ProbeTimeout = time.Second

// Progress is a node's applied index in one group, or why it gave none.
type Progress struct {
	cluster.Member
	Applied       uint64
	CutOff        bool
	Yields        bool
	CPU           CPUState
	SnapshotBytes int64
	Err           error
}

// Progress asks a node about one group.
func (m *Monitor) Progress(group uint32, node cluster.Member) Progress {
	report, err := m.Ask(node, Request{Group: &group}, ProbeTimeout)
	return report.progress(group, node, err)
}

func (r Report) progress(group uint32, node cluster.Member, err error) Progress {
	switch g, hosted := r.Groups[group]; {
	case err != nil:
	case !hosted:
		err = cluster.ErrNoReplica
	case g.Unavailable != "":
		err = errors.New(g.Unavailable)
	default:
		return Progress{node, g.Applied, g.CutOff, r.Yields, r.CPU, g.SnapshotBytes, nil}
	}
	return Progress{Member: node, Err: err}
}
