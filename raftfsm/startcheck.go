package raftfsm

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// checkPeers greets the join list and the members of the meta group before raft starts, and
// learns what they know of this node. It fails if this directory must not be used beside them.
func (n *Node) checkPeers(members []raft.Server) error {
	hellos, _ := n.greetAll(append(others(members, append(slices.Clone(n.cfg.Join), n.cfg.PeerAdvertise)), n.cfg.Join...))
	for addr, h := range hellos {
		if h.ID == n.id && h.Boot != n.boot {
			return fmt.Errorf("the node at %s is running with the node ID of this data directory (%s): one is a copy of the other; "+
				"run only the newer one, and keep both until you know which that is", addr, n.cfg.Dir)
		}
		if h.Cluster != "" && h.Cluster != n.Cluster() {
			if err := n.checkOtherCluster(addr, h, len(members) == 1); err != nil {
				return err
			}
		}
		n.learn(addr, h)
	}
	return nil
}

// checkOtherCluster decides about a node of another cluster at a peer's address. Usually that has
// lost its disk and bootstrapped again, and this node may be needed for the majority that has the
// data. So it fails only if the operator has evidently asked this node to join the other cluster.
func (n *Node) checkOtherCluster(addr string, h hello, alone bool) error {
	mismatch := fmt.Sprintf("data directory %s belongs to cluster %s, but the node at %s belongs to cluster %s", n.cfg.Dir, n.Cluster(), addr, h.Cluster)
	switch recovered := h.Replaces == n.Cluster(); {
	case !slices.Contains(n.cfg.Join, addr) || !alone && !recovered:
		n.log.Warn(mismatch + "; starting without that node, which serves other data to its clients")
		return nil
	case recovered:
		mismatch += ", which was recovered or restored from it"
	}
	return fmt.Errorf("%s: keep this directory, which may be the only copy of its data; to serve that data, take %s out of --join; "+
		"to join the other cluster, give this node another --dir", mismatch, addr)
}
