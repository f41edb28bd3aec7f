// Package bootstrap makes a node on an empty data directory part of a cluster, and checks at
// each start that a directory fits its peers.
//
// New nodes poll their join list with hellos. If one of them belongs to a cluster, they ask it to
// join. Otherwise, once the expected number is present, the node with the smallest ID collects a
// promise from each of the others. It then records the cluster ID and the initial voters, and
// announces them. A node that misses this learns it from the next hello. A promise is durable and
// given once, so one set of nodes creates at most one cluster despite lost messages and restarts.
package bootstrap

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/feature"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// Config describes the node; see raftfsm.Config.
type Config struct {
	Dir     *storage.Dir
	Self    cluster.Member
	Zone    string
	Groups  int
	Expect  int
	Join    []string
	Repair  bool
	Listen  bool // for an existing cluster before bootstrapping, also without Repair
	Peers   rpc.Client
	Connect peer.DialFunc                     // for the probes of a portCheck
	Applied func(id string) map[uint32]uint64 // what another node is known to have applied
	Log     *slog.Logger

	CheckVersion func(cluster.Member) error // see feature.Upgrade.CheckPeer

	FixedAddr bool
	Alone     func() bool // no other node has joined
	Fatal     func(error)
}

// Bootstrap is one node's part in it.
type Bootstrap struct {
	cfg        Config
	boot       string               // new at each start
	remembered map[uint32]testimony // by group; written only while the node starts
	duplicate  duplicateGuard

	warnOfInvitation sync.Once

	mu         sync.Mutex // guards all below
	existing   string     // a cluster that a listening node has heard of
	introduced []string   // addresses of its members
	held       string     // the latest result of hold
}

// New returns a Bootstrap that answers other nodes through s.
func New(cfg Config, s *rpc.Server) *Bootstrap {
	b := &Bootstrap{cfg: cfg, boot: storage.NewID(), remembered: map[uint32]testimony{}}
	b.duplicate.cfg = &b.cfg
	b.noteHold(b.hold(0, nil))
	s.HandleInline(rpc.Hello, func(r rpc.Request, respond peer.Respond) { respond(json.Marshal(b.serveHello(r))) })
	s.HandleInline(rpc.Invite, func(r rpc.Request, respond peer.Respond) { respond(nil, b.serveInvite(r.Body)) })
	s.Handle(rpc.Promise, func(r rpc.Request) ([]byte, error) { return nil, b.servePromise(r.From.Node, r.Body) })
	s.Handle(rpc.Form, func(r rpc.Request) ([]byte, error) { return nil, b.serveForm(r) })
	return b
}

// Form describes a cluster to its initial voters and to nodes that join.
type Form struct {
	Cluster string           `json:"cluster"`
	Groups  int              `json:"groups"`
	Voters  []cluster.Member `json:"voters"`

	PlacedGroups int `json:"placed_groups,omitempty"` // if set, a new node hosts no data group until assigned
}

// hello is what a node tells any caller about itself.
type hello struct {
	cluster.Member
	Form
	Boot     string            `json:"boot"`               // tells a copy of a directory from the node itself
	Replaces string            `json:"replaces,omitempty"` // the cluster from which this node was recovered or restored
	Reached  map[uint32]uint64 `json:"reached,omitempty"`  // what the caller is known to have applied, by group

	Ephemeral bool `json:"ephemeral,omitempty"`
}

func (b *Bootstrap) clusterID() string { return b.cfg.Dir.File().Cluster }

// serveHello takes the caller's address as the body, if the caller is introducing itself.
func (b *Bootstrap) serveHello(r rpc.Request) hello {
	b.NoteCluster(r.From.Cluster, string(r.Body))
	b.duplicate.introduced(r.From.Cluster, string(r.Body))
	file := b.cfg.Dir.File()
	h := hello{Member: b.cfg.Self, Form: Form{Cluster: file.Cluster, Groups: file.Groups, Voters: file.Voters}, Boot: b.boot, Reached: b.cfg.Applied(r.From.Node)}
	h.Ephemeral = b.cfg.Dir.InMemory()
	if h.Cluster == "" {
		h.Groups = b.cfg.Groups
	}
	if file.Recovered != nil {
		h.Replaces = file.Recovered.Cluster
	}
	return h
}

const (
	helloPause  = 200 * time.Millisecond // between two rounds
	callTimeout = time.Second
)

// greet says hello to all addresses concurrently. Both results are by address.
func (b *Bootstrap) greet(addrs []string) (hellos map[string]hello, silent map[string]error) {
	type answer struct {
		addr  string
		hello hello
		err   error
	}
	answers := rpc.FanOut(addrs, func(addr string) (a answer) {
		reply, err := b.cfg.Peers.Call(cluster.Member{PeerAddr: addr}, rpc.Hello, nil, callTimeout)
		a.addr, a.err = addr, cmp.Or(err, json.Unmarshal(reply, &a.hello))
		return a
	})
	hellos, silent = map[string]hello{}, map[string]error{}
	for range addrs {
		if a := <-answers; a.err == nil {
			hellos[a.addr] = a.hello
		} else {
			silent[a.addr] = a.err
		}
	}
	return hellos, silent
}

// Enter returns once the directory belongs to a cluster.
func (b *Bootstrap) Enter(ctx context.Context) error {
	if b.clusterID() != "" {
		return b.duplicate.checkStart()
	}
	if b.cfg.Expect == 1 {
		b.duplicate.bootstrappingAlone()
	}
	if b.cfg.Expect == 1 && !b.listens() {
		return b.adopt(Form{Cluster: storage.NewID(), Groups: b.cfg.Groups, Voters: []cluster.Member{b.cfg.Self}})
	}
	defer context.AfterFunc(ctx, b.cfg.Peers.Redial)() // interrupts a request to join
	progress := newWaitLog(time.Now())
	ports := newPortCheck(ctx, b.cfg.Connect, b.cfg.Log)
	defer ports.stop()
	for round := 0; ctx.Err() == nil; round++ {
		existing, addrs := b.discovered()
		if existing != "" && !b.cfg.Repair && len(addrs) > 0 {
			return errExistingCluster(addrs[len(addrs)-1])
		}
		hellos, obstacles := b.greet(addrs)
		for _, h := range hellos {
			b.NoteCluster(h.Cluster, "")
		}
		if ctx.Err() != nil { // a node that is stopping must not become a member
			break
		}
		hold := b.hold(round, obstacles)
		b.noteHold(hold)
		ports.explain(obstacles)
		if err := b.attempt(hellos, obstacles, hold == ""); err != nil || b.clusterID() != "" {
			return err
		}
		if hold != listening && ctx.Err() == nil {
			progress.report(b.cfg.Log, time.Now(), cmp.Or(hold, b.waitingFor(hellos)), obstacles)
		}
		wait.Sleep(ctx, helloPause)
	}
	return fmt.Errorf("could not bootstrap or join a cluster through %s: %w", strings.Join(b.cfg.Join, ","), ctx.Err())
}

func (b *Bootstrap) adopt(f Form) error {
	return b.cfg.Dir.Update(func(file *storage.NodeFile) {
		if file.Cluster == "" {
			file.Cluster, file.Groups, file.Voters, file.PlacedGroups = f.Cluster, f.Groups, f.Voters, f.PlacedGroups
		}
	})
}

// attempt acts on one round of hellos. It adds to obstacles why a node did not help.
func (b *Bootstrap) attempt(hellos map[string]hello, obstacles map[string]error, mayBootstrap bool) error {
	if b.clusterID() != "" { // it was announced meanwhile
		return nil
	}
	self := b.cfg.Self
	empty := map[string]cluster.Member{self.ID: self}
	for addr, h := range hellos {
		if h.ID == self.ID {
			continue
		}
		switch err := b.cfg.CheckVersion(cluster.Member{ID: h.ID, PeerAddr: addr}); {
		case errors.Is(err, feature.ErrOldPeer):
			return err
		case err != nil:
			obstacles[addr] = err
			continue
		case h.Ephemeral && !b.cfg.Dir.InMemory():
			return fmt.Errorf("the node at %s is ephemeral and this one is durable: they cannot be in one cluster", addr)
		case !h.Ephemeral && b.cfg.Dir.InMemory():
			return fmt.Errorf("this node is ephemeral and the one at %s is durable: they cannot be in one cluster", addr)
		case h.Cluster != "":
			return b.join(addr, h, obstacles)
		case b.cfg.Expect == 0:
			obstacles[addr] = errors.New("it is not in a cluster yet")
		case h.Groups != b.cfg.Groups && b.cfg.Expect > 1:
			return fmt.Errorf("this node was started with --groups %d, the one at %s with --groups %d: they must be the same", b.cfg.Groups, addr, h.Groups)
		}
		empty[h.ID] = h.Member
	}
	voters := cluster.Sorted(slices.Collect(maps.Values(empty)))
	if !mayBootstrap || b.cfg.Expect == 0 || len(voters) < b.cfg.Expect || voters[0].ID != self.ID {
		return nil
	}
	return b.create(voters[:b.cfg.Expect], obstacles)
}

// create collects the promises and creates the cluster. This node is the first of the voters.
func (b *Bootstrap) create(voters []cluster.Member, obstacles map[string]error) error {
	if !b.promise(b.cfg.Self.ID) {
		return nil
	}
	for _, m := range voters[1:] {
		if _, err := b.cfg.Peers.Call(m, rpc.Promise, b.durability(), callTimeout); err != nil {
			obstacles[m.PeerAddr] = err
			return nil
		}
	}
	f := Form{Cluster: storage.NewID(), Groups: b.cfg.Groups, Voters: voters}
	if err := b.adopt(f); err != nil {
		return err
	}
	f.Cluster = b.clusterID()
	body, _ := json.Marshal(f) // strings and numbers always marshal
	for _, m := range voters[1:] {
		if _, err := b.cfg.Peers.Call(m, rpc.Form, body, callTimeout); err != nil {
			b.cfg.Log.Info("could not notify an initial voter of the bootstrap; it will find out by polling", "node", m.PeerAddr, "error", err)
		}
	}
	return nil
}

// promise commits this node to bootstrapping with one node, and reports whether that is the given one.
func (b *Bootstrap) promise(id string) bool {
	free := func(f *storage.NodeFile) bool { return f.Cluster == "" && f.Promise == "" }
	if free(new(b.cfg.Dir.File())) {
		_ = b.cfg.Dir.Update(func(f *storage.NodeFile) { // after an error there is no promise
			if free(f) {
				f.Promise = id
			}
		})
	}
	file := b.cfg.Dir.File()
	return file.Cluster == "" && file.Promise == id
}

// durability is the body of rpc.Promise.
func (b *Bootstrap) durability() []byte {
	if b.cfg.Dir.InMemory() {
		return []byte("ephemeral")
	}
	return nil
}

func (b *Bootstrap) servePromise(id string, durability []byte) error {
	b.mu.Lock()
	existing, held := b.existing, b.held
	b.mu.Unlock()
	switch {
	case !bytes.Equal(durability, b.durability()):
		return errors.New("ephemeral and durable nodes cannot be in one cluster")
	case existing != "":
		return fmt.Errorf("waiting to rejoin cluster %s; if that is gone for good, restart the node", existing)
	case held != "": // its join list may name a cluster that the caller's does not
		return errors.New(held)
	case b.promise(id):
		return nil
	case b.clusterID() != "":
		return errors.New("already in a cluster")
	}
	return fmt.Errorf("already committed to bootstrapping with node %.8s, so it cannot switch; if that node has a new data directory, reset this node's too",
		b.cfg.Dir.File().Promise)
}

func (b *Bootstrap) serveForm(r rpc.Request) error {
	var f Form
	if err := json.Unmarshal(r.Body, &f); err != nil {
		return err
	}
	if b.cfg.Dir.File().Promise != r.From.Node {
		return errors.New("not committed to bootstrapping with this node")
	}
	return b.adopt(f)
}
