// Package health assesses a cluster from what its nodes report. The JSON form of Report is
// the reply of CLUSTER STATUS and the output of coordd status --json.
package health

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
}

// Node is a member of the cluster.
type Node struct {
	ID       string `json:"id"`
	Addr     string `json:"addr"` // for clients; "" if unknown
	PeerAddr string `json:"peer_addr"`
	Up       bool   `json:"up"`              // it answered
	Error    string `json:"error,omitempty"` // why it did not
	Drained  bool   `json:"drained"`

	Version           string `json:"version,omitempty"`
	MaxFeatureVersion int    `json:"max_feature_version,omitempty"` // the highest that it allows
	UptimeSeconds     *int64 `json:"uptime_seconds"`                // nil if unknown

	Role  string  `json:"role"`  // "leader" of any data group, "follower", "nonvoter", or "unknown" while down
	Leads []int   `json:"leads"` // group IDs
	Lag   *uint64 `json:"lag"`   // the highest of its replicas; nil if unknown
}

// Name is how messages refer to the node.
func (n Node) Name() string {
	if n.Addr == "" {
		return n.ID
	}
	return n.Addr
}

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
