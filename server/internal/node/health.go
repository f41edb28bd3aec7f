package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"coordd/internal/health"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/store"
)

const (
	healthTimeout = time.Second
	// downHealthTimeout applies to nodes known to be down, so that they delay reports less.
	downHealthTimeout = 250 * time.Millisecond

	// releaseWithoutQueries is the only release that does not know healthQuery.
	releaseWithoutQueries = "0.1.0"
)

// nodeHealth is the reply to healthQuery.
type nodeHealth struct {
	Addr              string              `json:"addr"`
	Version           string              `json:"version"`
	MaxFeatureVersion int                 `json:"max_feature_version"`
	UptimeSeconds     *int64              `json:"uptime_seconds"`
	Disk              *health.Disk        `json:"disk,omitempty"`
	Backup            *health.Backup      `json:"backup,omitempty"`
	Groups            map[int]health.View `json:"groups"` // empty while the node starts
}

// Health asks every node for its state. It needs no quorum, and waits about a second for
// nodes that do not answer. The node must have been started.
func (n *Node) Health(ctx context.Context) health.Report {
	r := health.Report{ClusterID: n.raft.Cluster(), ReportedBy: n.raft.ID(), FeatureVersion: n.raft.FeatureVersion(), Groups: n.groupSlots()}
	views := health.Views{}
	var mu sync.Mutex // guards r.Nodes and views
	add := func(m raftfsm.Member, h nodeHealth, failure string) {
		mu.Lock()
		defer mu.Unlock()
		views[m.ID] = h.Groups
		r.Nodes = append(r.Nodes, health.Node{
			ID: m.ID, Addr: cmp.Or(h.Addr, m.ClientAddr), PeerAddr: m.PeerAddr, Up: failure == "", Error: failure, Drained: n.raft.IsDrained(m.ID),
			Zone: n.raft.Zone(m.ID), Version: h.Version, MaxFeatureVersion: h.MaxFeatureVersion, UptimeSeconds: h.UptimeSeconds, Disk: h.Disk, Backup: h.Backup,
		})
	}
	own := n.ownHealth(true)
	add(raftfsm.Member{ID: n.raft.ID(), PeerAddr: n.settings.PeerAdvertise}, own, "")
	down := n.raft.SilentFor(ring.DownAfter)
	var wg sync.WaitGroup
	for isDown, timeout := range map[bool]time.Duration{false: healthTimeout, true: downHealthTimeout} {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			skip := func(id string) bool { return slices.Contains(down, id) != isDown }
			for _, result := range n.raft.QueryPeers(ctx, healthQuery, nil, skip) {
				wg.Go(func() {
					h, failure := n.peerHealth(result, own)
					add(result.Node, h, failure)
				})
			}
		})
	}
	wg.Wait()
	n.describePlacement(&r)
	for _, g := range r.Groups {
		if _, hosted := own.Groups[g.ID]; !hosted { // in case none of its hosts answered
			own.Groups[g.ID] = n.outsideView(g.ID, g.Assigned)
		}
	}
	r.Assess(views)
	return r
}

// groupSlots lists the groups in use with the slots that they own.
func (n *Node) groupSlots() []health.Group {
	owners := n.shards.Map().Ring
	groups := make([]health.Group, max(n.activeGroups(), owners.Groups())+1)
	for id := range groups {
		groups[id] = health.Group{ID: id, Slots: [][2]int{}}
	}
	for _, r := range owners.Ranges() {
		groups[r.Group].Slots = append(groups[r.Group].Slots, [2]int{int(r.From), int(r.To)})
	}
	return groups
}

func (n *Node) healthJSON() ([]byte, error) { return json.Marshal(n.Health(n.running)) }

func (n *Node) serveHealth(string, []byte) ([]byte, error) {
	return json.Marshal(n.ownHealth(n.info.started.Load()))
}

func (n *Node) ownHealth(started bool) nodeHealth {
	h := nodeHealth{
		Addr: n.settings.Advertise, Version: Version, UptimeSeconds: new(int64(time.Since(n.started).Seconds())),
		MaxFeatureVersion: min(cmp.Or(int(n.live.Int("max-feature-version")), store.LatestFeatureVersion), store.LatestFeatureVersion),
		Backup:            backupHealth(n.BackupStats()),
		Groups:            map[int]health.View{},
	}
	if started {
		if disk := n.raft.Disk(); disk.Total > 0 {
			h.Disk = &health.Disk{FreeBytes: disk.Free, RequiredBytes: disk.Required, Low: disk.Low}
		}
		for id := range n.raft.Groups() + 1 {
			if g := n.raft.Group(uint32(id)); g != nil {
				h.Groups[id] = n.groupView(g)
			} else if applied, err := n.raft.Route(uint32(id)).AskApplied(raftfsm.Member{ID: n.raft.ID()}); err == nil {
				v := n.outsideView(id, nil) // the replica is arriving or leaving
				v.Applied = applied
				h.Groups[id] = v
			}
		}
	}
	return h
}

func backupHealth(stats BackupStats) *health.Backup {
	switch {
	case !stats.LastSuccess.IsZero():
		return &health.Backup{AgeSeconds: new(max(int64(time.Since(stats.LastSuccess).Seconds()), 0)), Failed: stats.LastFailed}
	case stats.LastFailed:
		return &health.Backup{Failed: true}
	}
	return nil
}

// outsideView lists a group's last known voters, or else those assigned. Its term is 0, so
// any replica's view takes precedence.
func (n *Node) outsideView(group int, assigned []string) health.View {
	v, voters := health.View{Members: map[string]health.Peer{}}, n.groupInfo(group).Voters
	if len(voters) == 0 {
		voters = assigned
	}
	for _, id := range voters {
		v.Members[id] = health.Peer{Voter: true}
	}
	return v
}

func (n *Node) groupView(g *raftfsm.Group) health.View {
	s := g.Status()
	v := health.View{Leads: g.Leads(), Term: s.Term, Commit: max(s.Commit, s.Applied), Applied: s.Applied, Members: map[string]health.Peer{}}
	if _, err := g.AskApplied(raftfsm.Member{ID: n.raft.ID()}); err != nil {
		v.Fault = err.Error()
	}
	for _, m := range s.Servers {
		v.Members[m.ID] = health.Peer{Voter: m.Voter, Index: g.KnownIndex(m.ID)}
	}
	for _, f := range g.Followers() {
		silent := time.Since(f.LastReply) > max(healthTimeout, 2*n.settings.HeartbeatTimeout)
		v.Members[f.ID] = health.Peer{Voter: f.Voter, Index: f.Match, Silent: silent, Installing: f.Installing}
	}
	return v
}

// peerHealth decodes a node's answer, or says why there is none.
func (n *Node) peerHealth(result raftfsm.QueryResult, own nodeHealth) (h nodeHealth, failure string) {
	err := result.Err
	if err == nil {
		err = json.Unmarshal(result.Reply, &h)
	}
	switch {
	case err == nil:
		return h, ""
	case errors.Is(err, raftfsm.ErrUnknownQuery):
		return n.oldPeerHealth(result.Node, own), ""
	case errors.Is(err, context.DeadlineExceeded):
		return nodeHealth{}, fmt.Sprintf("no answer for %v", max(n.raft.Silent(result.Node.ID), healthTimeout).Round(time.Second))
	case errors.Is(err, syscall.ECONNREFUSED):
		return nodeHealth{}, "connection refused"
	}
	return nodeHealth{}, err.Error()
}

// oldPeerHealth describes a node that reports only its applied indexes. Where it leads,
// the term and configuration are those that this node has from it.
func (n *Node) oldPeerHealth(m raftfsm.Member, own nodeHealth) nodeHealth {
	h := nodeHealth{Version: releaseWithoutQueries, MaxFeatureVersion: store.FeatureV1, Groups: map[int]health.View{}}
	var mu sync.Mutex // guards h.Groups
	var wg sync.WaitGroup
	for id, local := range own.Groups {
		wg.Go(func() {
			g := n.raft.Route(uint32(id))
			applied, err := g.AskApplied(m)
			v := health.View{Applied: applied}
			if err != nil {
				v.Fault = err.Error()
			}
			if leader, term := g.Leader(); leader == m.ID {
				v.Leads, v.Term, v.Commit, v.Members = true, term, max(applied, local.Commit), local.Members
			}
			mu.Lock()
			defer mu.Unlock()
			h.Groups[id] = v
		})
	}
	wg.Wait()
	return h
}
