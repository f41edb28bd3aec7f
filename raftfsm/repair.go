package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"coordd/raftfsm/peer"
)

// A node that lost its data directory has forgotten its votes and log, so it must not
// return under its old ID. With Config.SelfRepair it asks the cluster to remove the member
// at its address and joins as a new one.

const (
	// discoveryRounds is how many rounds of hellos a self-repairing node waits before it
	// bootstraps. The members of a running cluster dial it several times meanwhile.
	discoveryRounds = 20
	// replaceAfter is the silence after which a member may be replaced. One that has only
	// changed its address has said so by then.
	replaceAfter = 2 * agreeInterval
)

// discovery is what a node on an empty directory has learned of an existing cluster.
type discovery struct {
	mu      sync.Mutex // guards all below
	cluster string
	addrs   []string // of members that introduced themselves
	foreign string   // the last other cluster that was reported; see warnOfOtherCluster
}

// noteCluster records that a cluster exists, with the address of a member unless that is "".
func (n *Node) noteCluster(cluster, addr string) {
	if !n.cfg.SelfRepair || cluster == "" || n.Cluster() != "" {
		return
	}
	d := &n.discovery
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cluster = cluster
	if addr != "" && !slices.Contains(d.addrs, addr) && !slices.Contains(n.cfg.Join, addr) {
		d.addrs = append(d.addrs, addr)
	}
}

// warnOfOtherCluster tells the operator when a member of another cluster introduces itself, which
// means that it expects one of its own at this node's address.
func (n *Node) warnOfOtherCluster(cluster, addr string) {
	own := n.Cluster()
	if addr == "" || own == "" || cluster == "" || cluster == own {
		return
	}
	d := &n.discovery
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.foreign != cluster {
		d.foreign = cluster
		n.log.Error("another cluster has a member at this node's address, so clients of the two see different data; if this node "+
			"lost its data directory and bootstrapped again, stop it, keep its directory, and start it with another --dir and --join "+addr,
			"cluster", own, "other", cluster)
	}
}

// discovered returns the cluster that is known to exist, or "", and all addresses to join through.
func (n *Node) discovered() (cluster string, addrs []string) {
	d := &n.discovery
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.cluster, slices.Concat(n.cfg.Join, d.addrs)
}

// introduce sends this node's address to whoever is at the addresses of silent members.
// The first node of a cluster has no join list, and no other way to find the rest.
func (n *Node) introduce(s survey) {
	for _, a := range s {
		if a.Supported == 0 {
			n.caller.Go(peer.Addressee{Addr: a.node.PeerAddr}, verbHello, []byte(n.cfg.PeerAdvertise), func([]byte, error) {})
		}
	}
}

// bootstrapHold says why a self-repairing node must not bootstrap in this round of hellos,
// or returns "". A silent node may hold the only copy of the data.
func (n *Node) bootstrapHold(round int, silent map[string]error) string {
	if !n.cfg.SelfRepair {
		return ""
	}
	if cluster, _ := n.discovered(); cluster != "" {
		return "waiting to rejoin cluster " + cluster + " by self-repair"
	}
	for addr := range silent {
		if addr != n.cfg.PeerAdvertise {
			return "waiting for the nodes in the join list: self-repair bootstraps a cluster only if all are up and empty"
		}
	}
	if round < discoveryRounds {
		return listeningForCluster
	}
	return ""
}

const listeningForCluster = "listening for an existing cluster before bootstrapping a new one"

// replaceMember removes the member that had a newcomer's address, if there is one. It
// fails unless that member is gone and every group has a quorum without it.
func (n *Node) replaceMember(ctx context.Context, newcomer Member) error {
	old := n.memberAt(newcomer.PeerAddr)
	if old == "" || old == newcomer.ID {
		return nil
	}
	if err := n.checkReplacement(ctx, old, newcomer); err != nil {
		return fmt.Errorf("cannot replace node %s yet: %w", old, err)
	}
	if n.IsDrained(old) {
		if err := n.change(ctx, setMark(drainPrefix+newcomer.ID)); err != nil {
			return err
		}
	}
	if err := n.Remove(ctx, old); err != nil {
		return fmt.Errorf("cannot replace node %s yet: %w", old, err)
	}
	n.log.Info("self-repair: replaced a node that lost its data directory", "addr", newcomer.PeerAddr, "old", old, "new", newcomer.ID)
	return nil
}

func (n *Node) checkReplacement(ctx context.Context, old string, newcomer Member) error {
	if alive, _ := n.reaches(ctx, old); alive || n.anyPeer(verbReaches, old) {
		return errors.New("it is still running")
	}
	if _, err := n.caller.Call(memberAddressee(newcomer), verbHello, nil, progressTimeout); err != nil {
		return fmt.Errorf("%s does not lead to the new node: %s", newcomer.PeerAddr, inShort(err))
	}
	if silent := n.Silent(old); silent > 0 && silent < replaceAfter { // 0: it has no vote
		return errors.New("it answered a moment ago")
	}
	for _, r := range n.requiredRoutes() {
		if err := r.confirmQuorum(ctx); err != nil {
			return fmt.Errorf("group %d has no quorum", r.ID)
		}
	}
	return nil
}

// reaches reports whether a member answers this node. It may do so on an established
// connection although its name now resolves to another machine.
func (n *Node) reaches(_ context.Context, id string) (bool, error) {
	if id == n.id {
		return true, nil
	}
	m, known := n.knownNodes()[id]
	if !known {
		return false, ErrUnknownNode
	}
	_, err := n.caller.Call(memberAddressee(m), verbHello, nil, progressTimeout)
	return err == nil, err
}
