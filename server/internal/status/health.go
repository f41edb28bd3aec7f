// Package status reports the state of a node and its cluster: CLUSTER STATUS, the readiness
// probes, and the replication and counter sections of INFO.
//
// All of it must work during an outage, so it needs no quorum. A health report asks every node
// for its own view, and package health draws the conclusions.
package status

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"coordd/frontend/admin"
	"coordd/frontend/config"
	"coordd/internal/defaultuser"
	"coordd/internal/features"
	"coordd/internal/health"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/certs"
	"coordd/server/internal/memory"
	"coordd/server/internal/rebalance"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
	"coordd/server/internal/topology"
)

// downTimeout applies to nodes known to be down, so that they delay reports less.
const downTimeout = 250 * time.Millisecond

// Reporter describes a node. Only ServeHealth may be called before the node has started.
type Reporter struct {
	Raft        *shards.Raft
	Topology    *topology.View
	Rebalancer  *rebalance.Rebalancer
	Settings    *settings.Settings
	Live        *config.Settings
	Version     string
	Started     time.Time
	HasStarted  func() bool
	Backups     func() admin.Backups
	LeaseHeld   func(group int) bool // whether the users are recent enough to serve a group
	Go          func(func())         // starts a goroutine that the node waits for when it stops
	DefaultUser func() (_ defaultuser.Result, known bool)
	Overridden  func() []string // describes the settings for which the cluster has another value
	Certificate func() certs.Health
	Traffic     *RecentTraffic
	// ContainerLimit is memory.ContainerLimit, or math.MaxInt64 if the node shares its process.
	ContainerLimit int64
}

// Warning describes a risk in this node's configuration, or is "".
func (r *Reporter) Warning() string {
	return memory.ContainerWarning(r.ContainerLimit, r.Live.Int("maxmemory"))
}

// nodeHealth is the reply to health.Query.
type nodeHealth struct {
	Addr              string              `json:"addr"`
	Version           string              `json:"version"`
	MaxFeatureVersion int                 `json:"max_feature_version"`
	UptimeSeconds     *int64              `json:"uptime_seconds"`
	Disk              *health.Disk        `json:"disk,omitempty"`
	Backup            *health.Backup      `json:"backup,omitempty"`
	Warning           string              `json:"warning,omitempty"`
	Password          *health.Password    `json:"password,omitempty"`
	DirectoryLost     string              `json:"directory_lost,omitempty"`
	TLSProblem        string              `json:"tls_problem,omitempty"`
	LastMinute        *health.Traffic     `json:"last_minute,omitempty"`
	Groups            map[int]health.View `json:"groups"` // empty while the node starts
}

// Health asks every node for its state. It needs no quorum, and waits about a second for
// nodes that do not answer.
func (r *Reporter) Health(ctx context.Context) health.Report {
	report := health.Report{ClusterID: r.Raft.ClusterID(), ReportedBy: r.Raft.ID(), FeatureVersion: r.Raft.FeatureVersion(), Groups: r.groupSlots()}
	views := health.Views{}
	var mu sync.Mutex // guards report.Nodes and views
	add := func(m raftfsm.Member, h nodeHealth, failure string) {
		mu.Lock()
		defer mu.Unlock()
		views[m.ID] = h.Groups
		addr := cmp.Or(h.Addr, m.ClientAddr)
		if strings.HasSuffix(addr, ":0") { // it has no client port
			addr = ""
		}
		report.Nodes = append(report.Nodes, health.Node{
			ID: m.ID, Addr: addr, PeerAddr: m.PeerAddr, Up: failure == "", Error: failure, Drained: r.Raft.IsDrained(m.ID),
			Zone: r.Raft.Zone(m.ID), Version: h.Version, MaxFeatureVersion: h.MaxFeatureVersion, UptimeSeconds: h.UptimeSeconds, Disk: h.Disk, Backup: h.Backup,
			Warning: h.Warning, Password: h.Password, DirectoryLost: h.DirectoryLost, TLSProblem: h.TLSProblem, LastMinute: h.LastMinute,
		})
	}
	own := r.ownHealth(true)
	add(raftfsm.Member{ID: r.Raft.ID(), PeerAddr: r.Settings.PeerAdvertise}, own, "")
	down := r.Raft.SilentFor(ring.DownAfter)
	var wg sync.WaitGroup
	for isDown, timeout := range map[bool]time.Duration{false: health.QueryTimeout, true: downTimeout} {
		wg.Go(func() {
			skip := func(id string) bool { return slices.Contains(down, id) != isDown }
			for _, result := range r.Raft.Query(ctx, timeout, health.Query, nil, skip) {
				wg.Go(func() {
					h, failure := r.peerHealth(result)
					add(result.Node, h, failure)
				})
			}
		})
	}
	wg.Wait()
	r.Rebalancer.Describe(&report)
	for _, g := range report.Groups {
		if _, hosted := own.Groups[g.ID]; !hosted { // in case none of its hosts answered
			own.Groups[g.ID] = r.outsideView(g.ID, g.Assigned)
		}
	}
	report.Assess(views)
	report.Rebalancing = report.Rebalancing && report.Groups[0].Available // the registry decides on every move
	return report
}

// groupSlots lists the groups in use with the slots that they own.
func (r *Reporter) groupSlots() []health.Group {
	owners := r.Raft.Map().Ring
	groups := make([]health.Group, max(r.Topology.ActiveGroups(), owners.Groups())+1)
	for id := range groups {
		groups[id] = health.Group{ID: id, Slots: [][2]int{}}
	}
	for _, owned := range owners.Ranges() {
		groups[owned.Group].Slots = append(groups[owned.Group].Slots, [2]int{int(owned.From), int(owned.To)})
	}
	return groups
}

// ServeHealth answers health.Query.
func (r *Reporter) ServeHealth(string, []byte) ([]byte, error) {
	return json.Marshal(r.ownHealth(r.HasStarted()))
}

func (r *Reporter) ownHealth(started bool) nodeHealth {
	h := nodeHealth{
		Addr: r.Settings.Advertise, Version: r.Version, UptimeSeconds: new(int64(time.Since(r.Started).Seconds())),
		MaxFeatureVersion: min(cmp.Or(int(r.Live.Int("max-feature-version")), features.Latest), features.Latest),
		Backup:            backupHealth(r.Backups()),
		Groups:            map[int]health.View{},
	}
	if started {
		r.addFindings(&h)
		h.LastMinute = new(r.Traffic.LastMinute())
		if disk := r.Raft.Disk(); disk.Total > 0 {
			h.Disk = &health.Disk{FreeBytes: disk.Free, RequiredBytes: disk.Required, Low: disk.Low}
		}
		for id := range r.Raft.Groups() + 1 {
			if g := r.Raft.Local(id); g != nil {
				h.Groups[id] = r.groupView(g)
			} else if applied, err := r.Raft.Route(id).AskApplied(raftfsm.Member{ID: r.Raft.ID()}); err == nil {
				v := r.outsideView(id, nil) // the replica is arriving or leaving
				v.Applied, v.Standby = applied, true
				h.Groups[id] = v
			}
		}
	}
	return h
}

// addFindings adds what an operator should know about a started node.
func (r *Reporter) addFindings(h *nodeHealth) {
	var warnings []string
	if err := r.Raft.DescriptorShortage(); err != nil {
		warnings = append(warnings, "writes wait for a file descriptor: "+err.Error())
	}
	if warning := r.Warning(); warning != "" {
		warnings = append(warnings, warning)
	}
	if user, known := r.DefaultUser(); known {
		h.Password = &health.Password{Required: !user.Open(), Source: string(user.Source)}
		warnings = slices.Concat(warnings, user.Warnings, r.Overridden())
	}
	h.Warning = strings.Join(warnings, "; ")
	if err := r.Raft.DirectoryLost(); err != nil {
		h.DirectoryLost = err.Error()
	}
	if err := r.Certificate().Problem; err != nil {
		h.TLSProblem = err.Error()
	}
}

func backupHealth(stats admin.Backups) *health.Backup {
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
func (r *Reporter) outsideView(group int, assigned []string) health.View {
	v, voters := health.View{Members: map[string]health.Peer{}}, r.Raft.Info(group).Voters
	if len(voters) == 0 {
		voters = assigned
	}
	for _, id := range voters {
		v.Members[id] = health.Peer{Voter: true}
	}
	return v
}

func (r *Reporter) groupView(g *raftfsm.Group) health.View {
	s := g.Status()
	v := health.View{Leads: g.Leads(), Term: s.Term, Commit: max(s.Commit, s.Applied), Applied: s.Applied, Members: map[string]health.Peer{}}
	if _, err := r.Raft.Route(int(g.ID)).AskApplied(raftfsm.Member{ID: r.Raft.ID()}); err != nil {
		v.Fault = err.Error()
	}
	for _, m := range s.Servers {
		v.Members[m.ID] = health.Peer{Voter: m.Voter, Index: g.KnownIndex(m.ID)}
	}
	for _, f := range g.Followers() {
		silent := time.Since(f.LastReply) > max(health.QueryTimeout, 2*r.Settings.HeartbeatTimeout)
		v.Members[f.ID] = health.Peer{Voter: f.Voter, Index: f.Match, Silent: silent, Stalled: f.Stalled, Installing: f.Installing}
	}
	return v
}

// peerHealth decodes a node's answer, or says why there is none.
func (r *Reporter) peerHealth(result raftfsm.QueryResult) (h nodeHealth, failure string) {
	err := result.Err
	if err == nil {
		err = json.Unmarshal(result.Reply, &h)
	}
	switch {
	case err == nil:
		return h, ""
	case errors.Is(err, context.DeadlineExceeded):
		return nodeHealth{}, fmt.Sprintf("no answer for %v", max(r.Raft.Silent(result.Node.ID), health.QueryTimeout).Round(time.Second))
	case errors.Is(err, syscall.ECONNREFUSED):
		return nodeHealth{}, "connection refused"
	}
	return nodeHealth{}, err.Error()
}
