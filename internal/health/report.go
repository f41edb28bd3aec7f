// Package health assesses a cluster from what its nodes report. The JSON form of Report is
// the reply of CLUSTER STATUS and the output of coordd status --json.
package health

import (
	"cmp"
	"fmt"
	"time"
)

const (
	// Query is the peer query for a node's own state.
	Query = "health"
	// QueryTimeout is how long a report waits for a node that is not known to be down.
	QueryTimeout = time.Second
)

// States of a cluster.
const (
	Healthy     = "healthy"
	Degraded    = "degraded"    // every group is available, but there are problems
	Unavailable = "unavailable" // a group has no quorum or no leader
)

// Report is the state of a cluster, as seen from one node.
type Report struct {
	State          string `json:"state"`
	ClusterID      string `json:"cluster_id"`
	ReportedBy     string `json:"reported_by"` // node ID
	FeatureVersion int    `json:"feature_version"`
	// FailureTolerance is how many more nodes may fail before some group loses its quorum.
	FailureTolerance int      `json:"failure_tolerance"`
	Problems         []string `json:"problems"`
	Nodes            []Node   `json:"nodes"`  // by address
	Groups           []Group  `json:"groups"` // by ID; group 0 is the node registry

	Replicas    int      `json:"replicas"`          // per group; 0 means every node
	Rebalancing bool     `json:"rebalancing"`       // replicas are moving or about to
	Reshard     *Reshard `json:"reshard,omitempty"` // nil unless one is running
}

// Reshard is the progress of a change in the number of groups.
type Reshard struct {
	Groups     int    `json:"groups"` // the target
	TotalSlots int    `json:"total_slots"`
	MovedSlots int    `json:"moved_slots"`
	From       int    `json:"from"` // the groups of the current move
	To         int    `json:"to"`
	Cancelled  bool   `json:"cancelled"`
	Error      string `json:"error,omitempty"` // why the move is held up
}

// Node is a member of the cluster.
type Node struct {
	ID       string `json:"id"`
	Addr     string `json:"addr"` // for clients; "" if unknown, or if it has no client port
	PeerAddr string `json:"peer_addr"`
	Up       bool   `json:"up"`              // it answered
	Error    string `json:"error,omitempty"` // why it did not
	Drained  bool   `json:"drained"`
	Zone     string `json:"zone,omitempty"`

	Version           string  `json:"version,omitempty"`
	MaxFeatureVersion int     `json:"max_feature_version,omitempty"` // the highest that it allows
	UptimeSeconds     *int64  `json:"uptime_seconds"`                // nil if unknown
	Disk              *Disk   `json:"disk,omitempty"`                // nil if unknown
	Backup            *Backup `json:"backup,omitempty"`              // nil if it knows of no attempt
	Warning           string  `json:"warning,omitempty"`             // about its configuration; it does not affect State

	Password      *Password `json:"password,omitempty"`       // nil until it has confirmed its users
	DirectoryLost string    `json:"directory_lost,omitempty"` // what has happened to its data directory
	TLSProblem    string    `json:"tls_problem,omitempty"`    // what is wrong with its certificate files

	LastMinute *Traffic `json:"last_minute,omitempty"` // nil if unknown

	Role  string  `json:"role"`  // "leader" of any data group, "follower", "nonvoter", or "unknown" while down
	Leads []int   `json:"leads"` // group IDs
	Hosts []int   `json:"hosts"` // the data groups of which it has a replica, except one that it reports as on standby
	Lag   *uint64 `json:"lag"`   // the highest of its replicas; nil if unknown
}

// Traffic counts the commands of a node's clients.
type Traffic struct {
	Commands uint64 `json:"commands"`
	// AcrossGroups are those that needed several groups, alone or with their pipeline or transaction.
	AcrossGroups uint64 `json:"across_groups"`
}

// Password says whether a node's clients have to log in.
type Password struct {
	Required bool   `json:"required"`
	Source   string `json:"source"` // of the default user
}

// Backup is what a node knows of the backups that it took or found in backup-dir.
type Backup struct {
	AgeSeconds *int64 `json:"age_seconds"` // of the newest complete one; nil if there is none
	Failed     bool   `json:"failed"`      // the latest attempt
}

// Disk is the space on the file system of a node's data directory.
type Disk struct {
	FreeBytes     int64 `json:"free_bytes"`
	RequiredBytes int64 `json:"required_bytes"` // the reserve plus the next snapshots
	Low           bool  `json:"low"`            // growing writes are refused
}

// String describes the space in megabytes.
func (d Disk) String() string {
	return fmt.Sprintf("%d MB free, %d MB required", d.FreeBytes>>20, d.RequiredBytes>>20)
}

// Name is how messages refer to the node.
func (n Node) Name() string { return cmp.Or(n.Addr, n.PeerAddr, n.ID) }

// Group is a Raft group.
type Group struct {
	ID        int      `json:"id"`
	Slots     [][2]int `json:"slots"`     // inclusive ranges
	Available bool     `json:"available"` // it has a leader and a quorum
	Leader    string   `json:"leader"`    // node ID; "" unless Available
	Term      uint64   `json:"term"`
	Commit    uint64   `json:"commit"`

	Voters           int       `json:"voters"`
	HealthyVoters    int       `json:"healthy_voters"`
	Quorum           int       `json:"quorum"`
	FailureTolerance int       `json:"failure_tolerance"`
	Replicas         []Replica `json:"replicas"` // in the order of Report.Nodes

	// UnderReplicated means fewer healthy voters than Report.Replicas, or than nodes if those are fewer.
	UnderReplicated bool `json:"under_replicated"`
	// Node IDs: those that should vote (nil means all), that have yet to, and that are to stop.
	Assigned []string `json:"assigned,omitempty"`
	Adding   []string `json:"adding,omitempty"`
	Removing []string `json:"removing,omitempty"`
}

// SlotCount returns how many slots the group owns.
func (g Group) SlotCount() (count int) {
	for _, r := range g.Slots {
		count += r[1] - r[0] + 1
	}
	return count
}

// Replica is one node's copy of a group.
type Replica struct {
	Node    string `json:"node"`
	Voter   bool   `json:"voter"`
	Healthy bool   `json:"healthy"`
	// Lag counts the committed entries that the node has not applied or, if it is down, is
	// not known to have. It is nil if unknown.
	Lag *uint64 `json:"lag"`
}
