package bootstrap

import (
	"errors"
	"fmt"
	"slices"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/storage"
)

// An old copy of a data directory is consistent, and yet its node has forgotten entries and votes
// that others count on. Running peers remember how far it had applied (monitor.Witness), and tell
// it when it starts.

// testimony is an index that this node had applied, and the address of the node that says so.
type testimony struct {
	index uint64
	addr  string
}

// CheckPeers greets the join list and the servers of the meta group before raft starts. It fails
// if this directory must not be used beside them.
func (b *Bootstrap) CheckPeers(servers []cluster.Server) error {
	hellos, _ := b.greet(cluster.Addresses(servers, b.cfg.Self.PeerAddr, b.cfg.Join))
	for addr, h := range hellos {
		if h.ID == b.cfg.Self.ID && h.Boot != b.boot {
			return fmt.Errorf("the node at %s is running with the node ID of this data directory (%s): one is a copy of the other; "+
				"run only the newer one, and keep both until you know which that is", addr, b.cfg.Dir.Path)
		}
		if h.Cluster != "" && h.Cluster != b.clusterID() {
			if err := b.checkOtherCluster(addr, h, len(servers) == 1); err != nil {
				return err
			}
		}
		for group, index := range h.Reached {
			if index > b.remembered[group].index {
				b.remembered[group] = testimony{index, addr}
			}
		}
	}
	for group := range b.remembered {
		if !b.cfg.Dir.File().Hosts(group) {
			if err := b.CheckLog(group, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkOtherCluster decides about a node of another cluster at a peer's address. Usually that has
// lost its disk and bootstrapped again, and this node may be needed for the majority that has the
// data. So it fails only if the operator has evidently asked this node to join the other cluster.
func (b *Bootstrap) checkOtherCluster(addr string, h hello, alone bool) error {
	mismatch := fmt.Sprintf("data directory %s belongs to cluster %s, but the node at %s belongs to cluster %s", b.cfg.Dir.Path, b.clusterID(), addr, h.Cluster)
	switch recovered := h.Replaces == b.clusterID(); {
	case !slices.Contains(b.cfg.Join, addr) || !alone && !recovered:
		b.cfg.Log.Warn(mismatch + "; starting without that node, which serves other data to its clients")
		return nil
	case recovered:
		mismatch += ", which was recovered or restored from it"
	}
	return fmt.Errorf("%s: keep this directory, which may be the only copy of its data; to serve that data, take %s out of --join; "+
		"to join the other cluster, give this node another --dir", mismatch, addr)
}

// CheckLog refuses a group's files if they end before what CheckPeers has learned.
func (b *Bootstrap) CheckLog(group uint32, last uint64) error {
	t := b.remembered[group]
	if t.index <= max(last, b.cfg.Dir.File().Replicas[group].Floor) { // peers also remember a deleted replica
		return nil
	}
	return b.MarkOutdated(fmt.Sprintf("the log of group %d ends with entry %d, and the node at %s reports that this node had applied entry %d: "+
		"an old copy of the directory was restored, or the end of the log was lost", group, last, t.addr, t.index))
}

// MarkOutdated returns the error for a directory that is an old copy. It also records the reason
// there, because at the next start no peer may remember it.
func (b *Bootstrap) MarkOutdated(why string) error {
	return errors.Join(storage.Damaged(b.cfg.Dir.Path, "%s", why), b.cfg.Dir.Update(func(f *storage.NodeFile) { f.Outdated = why }))
}

// Unreachable greets voters, and returns by address why any of them is not there.
func (b *Bootstrap) Unreachable(voters []cluster.Member) map[string]error {
	var addrs []string
	for _, m := range cluster.Without(voters, b.cfg.Self.ID) {
		addrs = append(addrs, m.PeerAddr)
	}
	hellos, missing := b.greet(addrs)
	for addr, h := range hellos {
		if h.Cluster != b.clusterID() || cluster.Index(voters, h.ID) < 0 {
			missing[addr] = errors.New("a different node is at this address")
		}
	}
	return missing
}
