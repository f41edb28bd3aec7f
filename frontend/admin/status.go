package admin

import "time"

// Cluster tells where this node stands. Safe for many goroutines.
type Cluster interface {
	// Status is what is known now, with the addresses for clients that speak TLS or
	// for those that do not; it does not wait.
	Status(tls bool) Status
	// RaftStatus is the state of each group, which takes longer to collect.
	RaftStatus(tls bool) RaftStatus
}

// Status is a node's view of the cluster at one moment.
//
// Redis has one master; coordd has a leader per group, and every node takes
// every command. Where Redis asks for the master, the leader of the first group
// of keys is shown.
type Status struct {
	// Leads says that this node leads the first group of keys.
	Leads bool
	// LeaderAddr is the client address (host:port) of that group's leader, ""
	// while none is known.
	LeaderAddr string
	// StandInAddr is shown as the master, with the link down, while LeaderAddr is "".
	StandInAddr string
	// Replicas are the other nodes of that group that answer, as Redis lists those
	// that are connected.
	Replicas []Replica
	// Offset is the index of the last entry of that group applied here.
	Offset uint64
	// Received is the index of the last entry of that group in this node's log.
	Received uint64

	// Links holds a leader's link to each of Replicas, by address.
	Links map[string]Link
	// HasLeader says that a leader of that group is known. Its LeaderAddr may not be yet.
	HasLeader bool
	// LeaderLink is a follower's link to its current or last leader.
	LeaderLink Link
	// Ineligible says that this node is drained or has no vote, and so will not lead.
	Ineligible bool
}

// Link is the state of replication between a leader and a follower.
type Link struct {
	Idle    time.Duration // since the other side was last heard from
	Syncing bool          // a snapshot is being transferred
}

// Replica is another node of the first group of keys.
type Replica struct {
	Addr   string // client address, host:port
	Offset uint64 // the last entry it is known to have
}

// RaftStatus is INFO's raft section.
type RaftStatus struct {
	NodeID   string
	Groups   []GroupStatus // the data groups in use
	Registry GroupStatus   // lists the nodes and holds no keys
}

// GroupStatus is one row of INFO's raft section.
type GroupStatus struct {
	ID         int
	Role       string // "leader", "follower", "candidate", "nonvoter", or "none" without a replica
	Term       uint64
	Leader     string // node id, "" while none is known
	LeaderAddr string // its client address
	Applied    uint64 // indices of the log
	Commit     uint64
	FirstLog   uint64 // oldest entry that the log still holds
	LastLog    uint64
	Snapshot   uint64
	LogTime    int64    // ms since 1970
	StateHash  string   // as the group's own log prints it
	Voters     []string // node ids
	NonVoters  []string // node ids of those that only listen yet
}

// Node is what INFO shows of this process. Config.Stats has its counters.
type Node struct {
	FeatureVersion int // lowest of the node's groups

	Version    string // of coordd
	RunID      string // 40 hexadecimal digits, new at each start
	Started    time.Time
	Port       int // of the client address
	Executable string
	ConfigFile string
	Ready      bool
	MaxClients int
	MaxMemory  uint64 // bytes; 0: no limit
	Blocked    int    // clients that wait in a command

	Tracking int // clients that cache

	MaxMemoryPolicy string // "" is shown as noeviction

	Ephemeral    bool      // nothing is on disk
	LastSnapshot time.Time // of any group; zero if there was none

	Snapshotting   bool   // in any group, whether requested or automatic
	SnapshotFailed bool   // the last one of any group
	UnsavedEntries uint64 // log entries of data groups since their last snapshots
	Backups        Backups

	WatchedKeys int // distinct keys of WATCH
}

// Traffic has the counters from which INFO derives its rates. They were 0 at Started.
type Traffic struct {
	Started                     time.Time
	Commands, BytesIn, BytesOut uint64
}

// Counter returns the field for one of the section Stats, or nil.
func (t *Traffic) Counter(name string) *uint64 {
	switch name {
	case "total_commands_processed":
		return &t.Commands
	case "total_net_input_bytes":
		return &t.BytesIn
	case "total_net_output_bytes":
		return &t.BytesOut
	}
	return nil
}

// Backups describes the backups that this node has written.
type Backups struct {
	LastSuccess       time.Time // zero if there was none
	LastFailed        bool
	Completed, Failed uint64
}

// Stat is a numeric field of INFO.
type Stat struct {
	Name  string
	Value uint64
}
