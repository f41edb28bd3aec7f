package bootstrap

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
)

// A node that has lost its data directory must not create a second cluster. So it first listens
// for an existing one, whose members keep dialing its address. With self-repair it then rejoins, and otherwise it stops.

// discoveryRounds is how many rounds of hellos it waits. The members dial it several times meanwhile.
const discoveryRounds = 20

func (b *Bootstrap) listens() bool { return b.cfg.Repair || b.cfg.Listen }

func errExistingCluster(member string) error {
	return fmt.Errorf("the cluster of %s has or had a member at this node's peer address, so this node has not created a second one; "+
		"to rejoin, start it with --join %[1]s --self-repair yes; for a separate cluster, use another peer address or cluster secret", member)
}

// NoteCluster records that a cluster exists, with the address of a member unless that is "".
func (b *Bootstrap) NoteCluster(id, addr string) {
	if !b.listens() || id == "" || b.clusterID() != "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.existing = id; addr != "" && !slices.Contains(b.introduced, addr) && !slices.Contains(b.cfg.Join, addr) {
		b.introduced = append(b.introduced, addr)
	}
}

// discovered returns the cluster that is known to exist, or "", and all addresses to join through.
func (b *Bootstrap) discovered() (id string, addrs []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.existing, slices.Concat(b.cfg.Join, b.introduced)
}

// Introduce sends this node's address to whichever node is at the address of a silent member.
// The first node of a cluster has no join list, and no other way to find the rest.
func (b *Bootstrap) Introduce(addr string) {
	b.cfg.Peers.Notify(cluster.Member{PeerAddr: addr}, rpc.Hello, []byte(b.cfg.Self.PeerAddr))
}

const listening = "listening for an existing cluster before bootstrapping a new one"

// hold says why a listening node must not bootstrap in this round, or returns "". A silent
// node may hold the only copy of the data.
func (b *Bootstrap) hold(round int, silent map[string]error) string {
	if !b.listens() {
		return ""
	}
	if existing, _ := b.discovered(); existing != "" {
		return "waiting to rejoin cluster " + existing + " by self-repair: start a majority of its nodes, or use coordd recover if they are lost"
	}
	for addr := range silent {
		if addr != b.cfg.Self.PeerAddr {
			return "waiting for the nodes in the join list: one that is silent may hold the data, so a new cluster is bootstrapped only if all are up " +
				"and empty; start them, or take those that are gone for good out of --join"
		}
	}
	if round < discoveryRounds {
		return listening
	}
	return ""
}

func (b *Bootstrap) noteHold(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held = reason
}

// waitingFor says what a node without a cluster waits for, and how to end the wait.
func (b *Bootstrap) waitingFor(hellos map[string]hello) string {
	present, joins := map[string]bool{b.cfg.Self.ID: true}, b.cfg.Expect == 0
	for _, h := range hellos {
		present[h.ID], joins = true, joins || h.Cluster != ""
	}
	switch missing := b.cfg.Expect - len(present); {
	case joins:
		return "waiting for a cluster to join: --join must name a running member, and a new cluster needs --bootstrap-expect"
	case missing > 0:
		return fmt.Sprintf("waiting for %d more of %d nodes to bootstrap the cluster: start them with the same --join and --bootstrap-expect", missing, b.cfg.Expect)
	}
	return "waiting for the others to bootstrap the cluster"
}

const (
	quietStart = 2 * time.Second  // an ordinary start is over by then
	linePause  = 10 * time.Second // between two lines
	warnAfter  = 30 * time.Second // a longer wait is no longer a staggered start
)

// waitLog logs what a node waits for: not at once, and again only if that has changed.
type waitLog struct {
	next, warnAt time.Time
	last         string
}

func newWaitLog(now time.Time) waitLog {
	return waitLog{next: now.Add(quietStart), warnAt: now.Add(warnAfter)}
}

func (w *waitLog) report(log *slog.Logger, now time.Time, line string, obstacles map[string]error) {
	write := log.Info
	if now.After(w.warnAt) {
		write, line = log.Warn, "still "+line
	}
	if len(obstacles) > 0 {
		line += " (" + rpc.Reasons(obstacles) + ")"
	}
	if !now.Before(w.next) && line != w.last {
		w.last, w.next = line, now.Add(linePause)
		write(line)
	}
}
