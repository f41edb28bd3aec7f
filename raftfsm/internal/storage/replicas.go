package storage

import (
	"maps"
	"os"

	"coordd/internal/atomicfile"
)

// Replica is a node's record of a data group that it hosts or once hosted.
type Replica struct {
	Hosted bool `json:"hosted"`
	// Floor is a committed index at which the node's last deleted replica had left the group.
	Floor uint64 `json:"floor,omitempty"`
}

// AllGroups returns the number of data groups that the node knows of, hosted or not.
func (n NodeFile) AllGroups() int { return max(n.Groups, n.PlacedGroups) }

// Hosts reports whether the data directory must contain a group. Files of any other group
// are left over from a crash.
func (n NodeFile) Hosts(group uint32) bool {
	if n.PlacedGroups == 0 || group == 0 {
		return group <= uint32(n.Groups)
	}
	return n.Replicas[group].Hosted
}

// SetPlaced records that the cluster has a placement of so many data groups.
func (n *NodeFile) SetPlaced(groups int) {
	if n.PlacedGroups == 0 {
		for id := range uint32(n.Groups) {
			n.SetReplica(id+1, Replica{Hosted: true})
		}
	}
	n.PlacedGroups = max(n.PlacedGroups, groups)
}

// SetReplica changes a group's record without affecting copies of n.
func (n *NodeFile) SetReplica(group uint32, r Replica) {
	replicas := map[uint32]Replica{}
	maps.Copy(replicas, n.Replicas)
	replicas[group] = r
	n.Replicas = replicas
}

// RemoveGroup deletes a group's log and snapshots. Its term and vote stay in the stable store.
func (d *Dir) RemoveGroup(id uint32) error {
	if d.InMemory() {
		d.memoryLogs.Delete(id)
		return nil
	}
	if !Exists(d.GroupPath(id)) {
		return nil
	}
	if err := os.RemoveAll(d.GroupPath(id)); err != nil {
		return err
	}
	return atomicfile.Sync(d.Path)
}
