package raftfsm

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// How a cluster is founded (DESIGN.md of this package): nodes on fresh folders
// tell one another who they are. When a node sees as many as are expected, and
// its id is the smallest, it asks each of the others for a promise, which a
// node gives to one founder only and keeps on disk. With all promises it writes
// the cluster's id and first voters into its own folder and tells the others.
// Whoever misses that learns it from the next hello. So however messages are
// lost and nodes restarted, one set of nodes founds at most one cluster.

// helloPause is the time between two rounds of hellos.
const helloPause = 200 * time.Millisecond

// hello is what a node tells of itself to anybody on the peer port.
type hello struct {
	Member
	Boot    string   `json:"boot"` // made at each start: tells a copy of a folder from the node itself
	Cluster string   `json:"cluster"`
	Groups  int      `json:"groups"`
	Voters  []Member `json:"voters"`

	Replaces string `json:"replaces,omitempty"` // the cluster from which this node was recovered or restored

	Reached map[uint32]uint64 `json:"reached,omitempty"` // how far the node that asks had come, by group (witness.go)
}

// form is the founder's word that the cluster is founded; a newcomer gets it too.
type form struct {
	Cluster string   `json:"cluster"`
	Groups  int      `json:"groups"`
	Voters  []Member `json:"voters"`

	PlacedGroups int `json:"placed_groups,omitempty"` // if set, a newcomer hosts no data group until assigned
}

func (n *Node) self() Member {
	return Member{ID: n.id, PeerAddr: n.cfg.PeerAdvertise, ClientAddr: n.cfg.ClientAddr, TLSPort: n.cfg.TLSPort}
}

func (n *Node) hello() hello {
	n.mu.RLock()
	defer n.mu.RUnlock()
	nf := n.folder.Node
	h := hello{Member: n.self(), Boot: n.boot, Cluster: nf.Cluster, Groups: nf.Groups, Voters: nf.Voters}
	if h.Cluster == "" {
		h.Groups = n.cfg.Groups
	}
	if nf.Recovered != nil {
		h.Replaces = nf.Recovered.Cluster
	}
	return h
}

// enter makes the node part of a cluster, or finds that it is, and opens its groups.
func (n *Node) enter(ctx context.Context) error {
	switch {
	case n.Cluster() != "":
	case n.cfg.BootstrapExpect == 1 && !n.cfg.SelfRepair:
		if err := n.found([]Member{n.self()}); err != nil {
			return err
		}
	default:
		if err := n.meet(ctx); err != nil {
			return err
		}
	}
	nf := n.nodeFile()
	n.caller.Redial() // as a member from here on
	if err := n.openGroups(nf); err != nil {
		return err
	}
	return n.updateFolder(func(f *storage.NodeFile) { f.Founded = true })
}

func (n *Node) updateFolder(change func(*storage.NodeFile)) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	err := n.folder.Update(change)
	n.cluster = n.folder.Node.Cluster
	return err
}

// found writes down that the cluster exists, with these first voters.
func (n *Node) found(voters []Member) error {
	return n.adopt(form{Cluster: storage.NewID(), Groups: n.cfg.Groups, Voters: voters})
}

func (n *Node) adopt(f form) error {
	return n.updateFolder(func(nf *storage.NodeFile) {
		if nf.Cluster == "" {
			nf.Cluster, nf.Groups, nf.Voters = f.Cluster, f.Groups, f.Voters
			nf.PlacedGroups = f.PlacedGroups
		}
	})
}

// greetAll says hello to the nodes at some addresses, side by side. Both results go by
// address.
func (n *Node) greetAll(addrs []string) (hellos map[string]hello, silent map[string]error) {
	type answer struct {
		addr string
		h    hello
		err  error
	}
	ch := make(chan answer, len(addrs))
	for _, addr := range addrs {
		go func() {
			a := answer{addr: addr}
			var b []byte
			if b, a.err = n.caller.Call(peer.Addressee{Addr: addr}, verbHello, nil, time.Second); a.err == nil {
				a.err = json.Unmarshal(b, &a.h)
			}
			ch <- a
		}()
	}
	hellos, silent = map[string]hello{}, map[string]error{}
	for range addrs {
		if a := <-ch; a.err == nil {
			hellos[a.addr] = a.h
		} else {
			silent[a.addr] = a.err
		}
	}
	return hellos, silent
}

// meet waits until the node has been taken into a cluster or has helped to found one.
func (n *Node) meet(ctx context.Context) error {
	defer context.AfterFunc(ctx, n.caller.Redial)() // interrupts a request to join
	v := newVigil(time.Now())
	for round := 0; ; round++ {
		_, addrs := n.discovered()
		hellos, obstacles := n.greetAll(addrs)
		for _, h := range hellos {
			n.noteCluster(h.Cluster, "")
		}
		hold := n.bootstrapHold(round, obstacles)
		done, err := n.meetOnce(hellos, obstacles, hold == "")
		if done || err != nil {
			return err
		}
		line := n.waitsFor(hellos, obstacles)
		if hold != "" {
			line = hold + listObstacles(obstacles)
		}
		if hold != listeningForCluster && ctx.Err() == nil {
			v.report(n.log, time.Now(), line)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("could not bootstrap or join a cluster through %s: %w", strings.Join(n.cfg.Join, ","), ctx.Err())
		case <-time.After(helloPause):
		}
	}
}

// meetOnce goes by one round of hellos. What keeps a node from helping it adds to obstacles.
func (n *Node) meetOnce(hellos map[string]hello, obstacles map[string]error, mayBootstrap bool) (done bool, err error) {
	if n.Cluster() != "" { // the founder has told us
		return true, nil
	}
	fresh := map[string]Member{n.id: n.self()}
	for addr, h := range hellos {
		switch {
		case h.ID == n.id:
			continue
		case h.Cluster != "":
			return n.join(addr, h, obstacles)
		case n.cfg.BootstrapExpect == 0:
			obstacles[addr] = errors.New("it is not in a cluster yet")
		case h.Groups != n.cfg.Groups && n.cfg.BootstrapExpect > 1:
			return false, fmt.Errorf("this node was started with --groups %d, the one at %s with --groups %d: they must be the same", n.cfg.Groups, addr, h.Groups)
		}
		fresh[h.ID] = h.Member
	}
	if !mayBootstrap || n.cfg.BootstrapExpect == 0 || len(fresh) < n.cfg.BootstrapExpect {
		return false, nil
	}
	voters := make([]Member, 0, len(fresh))
	for _, m := range fresh {
		voters = append(voters, m)
	}
	slices.SortFunc(voters, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	voters = voters[:n.cfg.BootstrapExpect]
	if voters[0].ID != n.id {
		return false, nil
	}
	return n.foundWith(voters, obstacles)
}

// foundWith collects the promises and founds the cluster; this node is the founder.
func (n *Node) foundWith(voters []Member, obstacles map[string]error) (done bool, err error) {
	if !n.promise(n.id) {
		return false, nil
	}
	for _, m := range voters[1:] {
		if _, err := n.caller.Call(memberAddressee(m), verbPromise, nil, time.Second); err != nil {
			obstacles[m.PeerAddr] = err
			return false, nil
		}
	}
	if err := n.found(voters); err != nil {
		return false, err
	}
	body, err := json.Marshal(form{Cluster: n.Cluster(), Groups: n.cfg.Groups, Voters: voters})
	if err != nil {
		return false, err
	}
	for _, m := range voters[1:] {
		if _, err := n.caller.Call(memberAddressee(m), verbForm, body, time.Second); err != nil {
			n.log.Info("could not notify an initial voter of the bootstrap; it will find out by polling", "node", m.PeerAddr, "error", err)
		}
	}
	return true, nil
}

// promise gives this node's promise to a founder, once and for good.
func (n *Node) promise(founder string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	nf := n.folder.Node
	if nf.Cluster != "" || (nf.Promise != "" && nf.Promise != founder) {
		return false
	}
	return nf.Promise == founder || n.folder.Update(func(f *storage.NodeFile) { f.Promise = founder }) == nil
}

func (n *Node) servePromise(founder string, respond peer.Respond) {
	if cluster, _ := n.discovered(); cluster != "" {
		respond(nil, fmt.Errorf("waiting to rejoin cluster %s; if that is gone for good, restart the node", cluster))
		return
	}
	if n.promise(founder) {
		respond(nil, nil)
		return
	}
	n.mu.RLock()
	given, cluster := n.folder.Node.Promise, n.folder.Node.Cluster
	n.mu.RUnlock()
	if cluster != "" {
		respond(nil, errors.New("already in a cluster"))
		return
	}
	respond(nil, fmt.Errorf("already committed to bootstrapping with node %.8s, so it cannot switch; if that node has a new data directory, reset this node's too", given))
}

func (n *Node) serveForm(founder string, body []byte, respond peer.Respond) {
	var f form
	if err := json.Unmarshal(body, &f); err != nil {
		respond(nil, err)
		return
	}
	n.mu.RLock()
	promised := n.folder.Node.Promise
	n.mu.RUnlock()
	if promised != founder {
		respond(nil, errors.New("not committed to bootstrapping with this node"))
		return
	}
	respond(nil, n.adopt(f))
}
