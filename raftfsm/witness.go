package raftfsm

import (
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// An old copy of a data folder, such as a backup that was put back, is whole, and yet its
// node has forgotten entries and votes that others count on. The others know: the marks
// that a node sends them each second (agree.go) say how far it has come, and when it starts
// again they tell it. What nobody remembers any more may show later, in the record of what
// the node has sent (outbox.go, foreign).

// witness remembers how far other nodes have come, by what they said themselves.
type witness struct {
	mu      sync.Mutex
	reached map[string]map[uint32]uint64 // the last entry that was applied, by node id and group
}

func (w *witness) note(id string, group uint32, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reached == nil {
		w.reached = map[string]map[uint32]uint64{}
	}
	if w.reached[id] == nil {
		w.reached[id] = map[uint32]uint64{}
	}
	w.reached[id][group] = max(w.reached[id][group], index)
}

func (w *witness) of(id string) map[uint32]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.reached[id])
}

// learn takes what another node knows of this one, while it starts.
func (n *Node) learn(addr string, h hello) {
	for group, index := range h.Reached {
		if index > n.reached[group].index {
			n.reached[group] = testimony{index, addr}
		}
	}
}

// testimony is how far this node had come, as another one remembers.
type testimony struct {
	index uint64
	addr  string // of who says so
}

// checkReached refuses a group's files that hold less than this node had applied.
func (n *Node) checkReached(group uint32, s storage.State) error {
	t, reaches := n.reached[group], max(s.Last, s.Snapshot)
	if t.index <= max(reaches, n.nodeFile().Replicas[group].Floor) { // peers also remember a deleted replica
		return nil
	}
	return n.outdated("the log of group %d ends with entry %d, and the node at %s reports that this node had applied entry %d: "+
		"an old copy of the directory was restored, or the end of the log was lost", group, reaches, t.addr, t.index)
}

// outdated is the error of a folder that is an old copy. It is written down there: at the
// next start there may be nobody left who remembers.
func (n *Node) outdated(why string, args ...any) error {
	err := storage.Damaged(n.folder.Path, why, args...)
	return errors.Join(err, n.updateFolder(func(f *storage.NodeFile) { f.Outdated = fmt.Sprintf(why, args...) }))
}

// others are the addresses at which the members of a configuration are, but for those in known.
func others(servers []raft.Server, known []string) []string {
	var addrs []string
	asked := map[string]bool{}
	for _, addr := range known {
		asked[addr] = true
	}
	for _, s := range servers {
		if addr := string(s.Address); !asked[addr] {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
