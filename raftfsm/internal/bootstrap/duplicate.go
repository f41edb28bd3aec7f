package bootstrap

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"coordd/raftfsm/internal/storage"
)

// establishedAfter is the age at which a cluster of one no longer gives way to another cluster.
const establishedAfter = 10 * time.Minute

// duplicateGuard handles evidence that another cluster has a member at this node's address. A node
// that has just bootstrapped alone is most likely that member, without its data directory, and
// would grant locks that are held. It stops, and stays stopped. Any other has inherited the address.
type duplicateGuard struct {
	cfg *Config

	mu       sync.Mutex // guards all below
	newUntil time.Time  // zero unless this process was to bootstrap alone
	reported string     // the last other cluster
}

// note holds the address of the other cluster, once this node has stopped because of it.
func (g *duplicateGuard) note() storage.Note { return g.cfg.Dir.Note("duplicate-cluster") }

func (g *duplicateGuard) bootstrappingAlone() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.newUntil = time.Now().Add(establishedAfter)
}

// checkStart fails if an earlier process has stopped as a duplicate.
func (g *duplicateGuard) checkStart() error {
	addr, err := g.note().Read()
	if addr != "" {
		return g.refusal(addr)
	}
	return err
}

// introduced takes the address of a node that expects a member of its cluster here.
func (g *duplicateGuard) introduced(other, addr string) {
	file := g.cfg.Dir.File()
	own := file.Cluster
	if addr == "" || own == "" || other == "" || other == own {
		return
	}
	g.mu.Lock()
	repeated, isNew := g.reported == other, time.Now().Before(g.newUntil)
	g.reported = other
	g.mu.Unlock()
	switch {
	case repeated:
	case isNew && len(file.Voters) == 1 && g.cfg.FixedAddr && g.cfg.Alone():
		g.cfg.Fatal(errors.Join(g.refusal(addr), g.note().Write(addr)))
	default:
		g.cfg.Log.Error("another cluster has a member at this node's address, so clients of the two see different data; if this node "+
			"lost its data directory and bootstrapped again, stop it, keep its directory, and start it with another --dir and --join "+addr,
			"cluster", own, "other", other)
	}
}

func (g *duplicateGuard) refusal(addr string) error {
	if g.cfg.Dir.InMemory() {
		return fmt.Errorf("another cluster has a member at this node's address; to replace it, start this node with --join %s --self-repair yes", addr)
	}
	return fmt.Errorf("another cluster has a member at this node's address, so this node has probably lost its data directory and "+
		"bootstrapped again; to rejoin, start it with an empty --dir and --join %s --self-repair yes; "+
		"to run it as a separate cluster, delete %s", addr, g.note())
}
