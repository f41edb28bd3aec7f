//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/integration/internal/faultfs"
	"coordd/integration/internal/load"
	"coordd/integration/internal/network"
	"coordd/internal/testing/testrig/cluster"
)

// A run is one cluster under torture. What is not said to be for others belongs to
// the goroutine that called torture.
type run struct {
	cluster.T
	*cluster.Cluster
	config
	report  *report
	rand    *rand.Rand
	binary  string // of the server under test
	dir     string // for the files of the run
	network *network.Network
	load    *load.Workload
	members *load.Members

	upgrading bool // the feature version is held back, and nodes may run the old binary
	raised    bool // every group is known to be at the newest feature version

	resharder resharder // shared with its goroutines
	replicas  int       // per group, as last requested
	placing   bool      // a placement fault is in progress

	bag    []fault        // to be made before any is made again
	active []*injury      // made and not healed
	held   []bool         // nodes whose processes an injury has in its hands
	disks  []*faultfs.FS  // of the nodes; none if no fault needs them
	away   func()         // discharges the spare node; nil while it belongs to the cluster
	beside sync.WaitGroup // of what is done on other goroutines
	todo   chan func()    // what those leave to this one
	mended sync.WaitGroup // of the injuries that are healed and not yet well
	sick   atomic.Int64   // how many those are
	over   chan struct{}  // closed when the run ends, in whatever way

	dialling atomic.Pointer[[]*cluster.Node] // those that may have dialled another, for the network
	sockets  cluster.Sockets                 // the network's own
}

const (
	overlap   = 3                      // faults at a time
	gapLeast  = 200 * time.Millisecond // between the beginnings of two faults
	gapMost   = 3 * time.Second
	calmAfter = 30 * time.Second      // of faults the cluster is looked at
	lookEvery = 20 * time.Millisecond // of the loop
	wellAfter = 90 * time.Second      // at the most everything answers again
	writeWait = 15 * time.Second      // at the most a write takes when nothing ails the cluster
)

// torture makes one run. What is wrong is told to t, and what was done to rep.
func torture(t cluster.T, c config, rep *report) {
	t.Helper()
	r := newRun(t, c, rep)
	defer r.finish()
	began := time.Now()
	calm, next := began.Add(calmAfter), began
	for r.worked(began) < c.limit && !r.wrong() {
		r.healDue(time.Now())
		r.requireAlive()
		switch now := time.Now(); {
		case r.upgrading && r.worked(began) > c.limit*2/3:
			r.finishUpgrade()
		case now.After(calm):
			r.settle()
			r.check()
			calm = time.Now().Add(calmAfter)
		case now.After(next) && len(r.active) < overlap:
			r.make()
			next = time.Now().Add(r.between(gapLeast, gapMost))
		}
		r.wait(lookEvery)
	}
	if r.upgrading && !r.wrong() {
		r.finishUpgrade()
	}
	if !r.wrong() { // more would only bury what was found
		r.settle()
		r.check()
	}
}

// worked is for how long the machine was at it.
func (r *run) worked(began time.Time) time.Duration {
	stood, _ := r.load.Board.Stood()
	return time.Since(began) - stood
}

// newRun builds the server, starts the cluster, and puts clients on it.
func newRun(t cluster.T, c config, rep *report) *run {
	t.Helper()
	r := &run{
		T: t, config: c, report: rep, rand: rand.New(rand.NewPCG(c.seed, 1<<32)), dir: t.TempDir(),
		held: make([]bool, c.nodes+1),
		todo: make(chan func(), c.nodes), over: make(chan struct{}), replicas: minReplicas,
	}
	rep.begin(c)
	r.buildBinaries()
	r.network = network.New(r.whoDialled)
	r.Cluster = cluster.New(t, cluster.Options{
		Binary: r.binary, Nodes: c.nodes, Args: r.settings(),
		Via: func(node int, peerAddr string) string { return r.network.Proxy(t, node, peerAddr) },
	})
	r.equip()
	r.mountDisks()
	for i := range r.Nodes {
		r.Nodes[i].Start(t)
	}
	for i, n := range r.Nodes {
		cluster.Poll(t, wellAfter, n.Name+" to answer", func() error { return r.answers(i) })
	}
	r.requireFeatureVersion()
	if c.sharded {
		ballast.Write(t, r.Nodes[0].Addr)
	}
	r.Add(t)
	r.equip()
	r.mountDisks()
	var addrs []string
	for _, n := range r.Nodes {
		addrs = append(addrs, n.Addr)
	}
	kinds, crews := r.work()
	r.load = load.New(t, c.seed, kinds, addrs...)
	r.load.GapDisconnects = func(node int) int { return (*r.dialling.Load())[node].GapDisconnects() }
	r.load.Layout.SetSeveralGroups(c.sharded || c.groups > 1)
	r.members = load.NewMembers(r.load.Board, c.nodes)
	if c.sharded {
		r.members.SetReplicas(minReplicas)
		r.load.ForShards()
	}
	r.away = r.members.Hurt(r.spare(), true)
	r.load.Begin()
	r.load.ProbeOutages()
	r.load.Join(crews...)
	r.joinFeatureCrews()
	if c.sharded {
		r.startResharding()
	}
	return r
}

// work draws what clients do: all there is, or only what has no deadlines.
func (r *run) work() ([]load.Kind, []load.Crew) {
	r.report.Lasting = r.rand.IntN(4) == 0
	if !r.report.Lasting {
		return nil, load.Crews()
	}
	r.Logf("nothing has a deadline")
	return load.Lasting(), []load.Crew{load.Appends(), load.Notifications()}
}

// joinFeatureCrews starts the clients that every run has.
func (r *run) joinFeatureCrews() {
	r.load.Join(load.Changes())
	if !r.report.Lasting {
		r.load.Join(load.LeaseHolders())
	}
	r.load.Join(load.Resenders())
	r.load.Join(load.CrossGroupCrews()...)
	r.load.Join(load.OwnerCrews()...)
}

// equip makes every node known to the network, and lets some run
// the other coordd.
func (r *run) equip() {
	for i, n := range r.Nodes {
		if r.seed%3 == 2 {
			timeout := []string{"500ms", "700ms"}[i%2]
			n.Args = append(n.Args, "--reads", []string{"lease", "lease", "quorum"}[i%3], "--heartbeat-timeout", timeout, "--election-timeout", timeout)
		}
		if r.upgrading {
			n.Env = []string{r.oldRelease.HoldVersion()}
		}
		if r.upgrading && i%2 == 1 {
			n.Binary = r.old
		}
	}
	r.dialling.Store(new(slices.Clone(r.Nodes)))
}

// settings are flags of the server, some of them drawn.
func (r *run) settings() []string {
	args := []string{"--groups", fmt.Sprint(r.groups), "--snapshot-entries", "100"}
	if r.sharded {
		args = append(args, "--replicas", fmt.Sprint(minReplicas), "--dead-node-timeout", deadNodeTimeout.String())
	}
	if r.rand.IntN(4) == 0 {
		args = append(args, "--reads", "lease")
	}
	if r.rand.IntN(4) == 0 {
		args = append(args, "--raft-log", "bolt")
	}
	secret := r.seed%4 == 3 // not drawn, which would change all that is drawn after it
	if secret {
		args = append(args, "--cluster-secret-file")
	}
	r.Logf("seed %d: %v, faults %v", r.seed, args, r.faults)
	r.report.Settings = slices.Clone(args)
	if secret {
		args = append(args, r.secretFile())
	}
	return args
}

// secretFile is what nodes prove to one another that they belong together with, and
// then speak TLS.
func (r *run) secretFile() string {
	path := filepath.Join(r.dir, "secret")
	if err := os.WriteFile(path, []byte("a secret of this run, and of no other\n"), 0o600); err != nil {
		r.Fatal(err)
	}
	return path
}

// whoDialled tells the network which node a connection comes from.
func (r *run) whoDialled(conn net.Conn) (node int, known bool) {
	var pids []int
	for _, n := range *r.dialling.Load() {
		pids = append(pids, n.PID())
	}
	pid, err := r.sockets.Dialler(conn, pids)
	node = slices.Index(pids, pid)
	return node, err == nil && node >= 0 // it may have been killed meanwhile
}

// wrong tells whether anything was found.
func (r *run) wrong() bool { return r.load.Failed() || r.Failed() }

// ended tells others that the run is over.
func (r *run) ended() bool {
	select {
	case <-r.over:
		return true
	default:
		return false
	}
}

// wait does what others have left to do, for so long.
func (r *run) wait(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	for {
		select {
		case f := <-r.todo:
			f()
		case <-t.C:
			return
		}
	}
}

// make makes the next fault of the bag that can be made.
func (r *run) make() {
	if len(r.bag) == 0 {
		for _, i := range r.rand.Perm(len(r.faults)) {
			r.bag = append(r.bag, *faultNamed(r.faults[i]))
		}
	}
	for range r.bag {
		f := r.bag[0]
		r.bag = r.bag[1:]
		if r.injured(f) {
			return
		}
		r.bag = append(r.bag, f)
	}
	r.bag = nil // none of these can be made as things are
}

// injured makes a fault, if that can be done now.
func (r *run) injured(f fault) bool {
	if f.alone {
		r.settle()
	}
	in := f.make(r)
	if in == nil {
		return false
	}
	r.report.Faults[f.name]++
	in.name, in.until = f.name, time.Now().Add(in.lasts)
	r.Logf("%s: %s", f.name, in)
	r.active = append(r.active, in)
	return true
}

// healDue heals the injuries whose time is over.
func (r *run) healDue(now time.Time) {
	r.healIf(func(in *injury) bool { return !now.Before(in.until) })
}

func (r *run) healIf(due func(*injury) bool) {
	var left []*injury
	all := r.active
	r.active = nil
	for _, in := range all {
		if due(in) {
			r.release(in)
		} else {
			left = append(left, in)
		}
	}
	r.active = append(left, r.active...)
}

// release heals an injury.
func (r *run) release(in *injury) {
	r.sick.Add(1)
	if in.heal != nil {
		in.heal()
	}
	end := func() {
		if in.finish != nil {
			in.finish()
		}
		for _, i := range in.nodes {
			r.held[i] = r.held[i] && !in.process
		}
		r.mended.Go(func() { r.nurse(in) })
	}
	if in.beside == nil {
		end()
		return
	}
	r.beside.Go(func() {
		in.beside()
		select {
		case r.todo <- end:
		case <-r.over:
		}
	})
}

// nurse waits until the nodes of an injury have got over it, and lets their clients
// count on them again.
func (r *run) nurse(in *injury) {
	defer r.sick.Add(-1)
	for at, i := range in.nodes {
		for !r.ended() {
			err := r.answers(i)
			if err == nil && in.well != nil {
				err = in.well(i)
			}
			if err == nil {
				in.discharges[at]()
				break
			}
			time.Sleep(cluster.PollEvery)
		}
	}
}
