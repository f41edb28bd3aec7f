// Package reshardplan has the JSON replies of CLUSTER RESHARD, which the server and the
// command line share.
package reshardplan

import "coordd/internal/slots"

// Plan is a running or finished reshard. The zero value means that there never was one.
type Plan struct {
	ID         uint64 `json:"id"`
	Groups     int    `json:"groups"` // the target
	TotalSlots int    `json:"total_slots"`
	MovedSlots int    `json:"moved_slots"`
	Cancelled  bool   `json:"cancelled"`
	// MoveID numbers the moves of all plans, and is that of Move.
	MoveID uint64 `json:"move_id"`
	// Move is nil once the plan has ended.
	Move *Move `json:"move,omitempty"`
	// Error is why Move is held up. The cluster keeps trying.
	Error string `json:"error,omitempty"`
}

// Running reports whether slots are still moving.
func (p Plan) Running() bool { return p.Move != nil }

// Move is a set of slots that goes from one group to another.
type Move struct {
	From  int       `json:"from"`
	To    int       `json:"to"`
	Slots slots.Set `json:"slots"`
	Keys  int       `json:"keys"` // when it was previewed or started
	// Started means that Slots is final and that the groups may hold state for the move.
	Started bool `json:"started,omitempty"`
}

// Preview is what a reshard would do.
type Preview struct {
	CurrentGroups int    `json:"current_groups"`
	Groups        int    `json:"groups"`
	Moves         []Move `json:"moves"`
	// FullReplication means that every node holds every group.
	FullReplication bool `json:"full_replication"`
	// CrossSlot is summed over the nodes, each since it started, most frequent first.
	CrossSlot []CrossSlot `json:"cross_slot"`
	// Uncounted lists the nodes that are missing from CrossSlot because they did not answer.
	Uncounted []string `json:"uncounted_nodes,omitempty"`
	// NoClusterPort lists the nodes at which Cluster clients would see the keys of all groups.
	NoClusterPort []string `json:"nodes_without_cluster_port,omitempty"`
}

// CrossSlot counts the calls of a command that can fail once their keys are in different groups.
type CrossSlot struct {
	Command string   `json:"command"`
	Count   uint64   `json:"count"`
	Example []string `json:"example_keys,omitempty"`
}
