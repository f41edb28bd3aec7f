package block

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	blockstate "coordd/commands/state/block"
	"coordd/frontend/testnode"
	"coordd/internal/features"
	"coordd/internal/submit"
	"coordd/resp"
)

// world is a cluster without a network: one log, which a leader that never fails
// applies at once, and nodes that follow it at their own pace. It runs in
// synctest's time.
type world struct {
	t       *testing.T
	rng     *rand.Rand
	mu      sync.Mutex // guards all below, and rng
	lead    *commands.Engine
	log     []entry
	over    bool
	idle    bool // pauses are long until the next entry
	feature int
	// began is when log time was logTime.
	began time.Time
	// listen sees every command and its reply.
	listen func(cmd, reply []byte)
	wg     sync.WaitGroup

	nodes []*node
}

type entry struct {
	feature int
	now     int64
	cmds    [][]byte
}

// node is one of them. What it proposes is committed in its order.
type node struct {
	w       *world
	id      string
	start   uint64
	engine  *commands.Engine
	blocker *Blocker
	applied int
	queue   []*proposal
	cut     bool // neither proposes nor applies
	dead    bool
	clients uint64
}

type proposal struct {
	cmds [][]byte
	done chan [][]byte
}

var (
	errLost    = errors.New("the outcome is not known")
	errNowhere = errors.New("nothing was changed")
)

func newWorld(t *testing.T, seed uint64, nodes int) *world {
	return newWorldAt(t, seed, nodes, features.Latest)
}

// raise moves later entries to feature version 2.
func (w *world) raise() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.feature = features.V2
}

func newWorldAt(t *testing.T, seed uint64, nodes, feature int) *world {
	w := &world{feature: feature, t: t, rng: rand.New(rand.NewPCG(seed, 1)), began: time.Now()}
	_, w.lead = newNodeEngine()
	for i := range nodes {
		n := &node{w: w, id: fmt.Sprint("n", i+1)}
		n.boot()
		w.nodes = append(w.nodes, n)
		w.wg.Go(n.follow)
	}
	w.wg.Go(w.commit)
	return w
}

func newNodeEngine() (*Blocker, *commands.Engine) {
	m := machine.Standalone(1)
	return New(m.Table), m.NewEngine(m.NewStore(0))
}

// boot starts a node anew, with an empty state: the log gives it back.
func (n *node) boot() {
	n.start++
	n.blocker, n.engine = newNodeEngine()
	n.applied, n.dead, n.cut, n.queue = 0, false, false, nil
	blocker := n.blocker
	n.engine.Observe(func(done *commands.Effects) { blocker.Observe(0, done) })
	blocker.Start(Node{
		ID: n.id, Start: n.start, Cluster: testnode.Single(&nodeLog{n, n.start}, n.engine), RequestTimeout: 5 * time.Second,
		Unavailable: errNowhere,
	})
}

// nodeLog is the log as one start of a node reaches it.
type nodeLog struct {
	n     *node
	start uint64
}

func (l *nodeLog) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return l.Submit(ctx, cmds, submit.Options{}).Wait()
}

func (l *nodeLog) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	p := &proposal{cmds: cmds, done: make(chan [][]byte, 1)}
	w := l.n.w
	w.mu.Lock()
	if l.n.start == l.start && !l.n.dead {
		l.n.queue = append(l.n.queue, p)
	}
	w.mu.Unlock()
	return submit.Func(func() ([][]byte, error) { return l.await(ctx, p) })
}

func (l *nodeLog) await(ctx context.Context, p *proposal) ([][]byte, error) {
	w := l.n.w
	select {
	case replies := <-p.done:
		return replies, nil
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(l.n.queue, p); i >= 0 { // given up, as raftfsm does
		l.n.queue = slices.Delete(l.n.queue, i, i+1)
	}
	return nil, errLost
}

// Read returns once the node has applied all that was committed before.
func (l *nodeLog) Read(ctx context.Context) (int64, error) {
	if _, err := l.Propose(ctx, nil); err != nil {
		return 0, err
	}
	_, committed := l.reached()
	for {
		if applied, _ := l.reached(); applied >= committed {
			return 0, nil
		}
		if ctx.Err() != nil {
			return 0, errLost
		}
		time.Sleep(time.Millisecond)
	}
}

// reached is how far the node has come in the log, and how long that is.
func (l *nodeLog) reached() (applied, committed int) {
	l.n.w.mu.Lock()
	defer l.n.w.mu.Unlock()
	return l.n.applied, len(l.n.w.log)
}

func (w *world) pause(most time.Duration) {
	w.mu.Lock()
	d := time.Duration(w.rng.Int64N(int64(most)))
	if w.idle {
		d *= 50
	}
	w.mu.Unlock()
	time.Sleep(d)
}

// settle lets d pass. While the log does not grow, the world polls less often, which saves CPU time.
func (w *world) settle(d time.Duration) {
	const step = 250 * time.Millisecond
	entries := -1
	for ; d > 0; d -= step {
		w.mu.Lock()
		w.idle, entries = len(w.log) == entries && d > step, len(w.log)
		w.mu.Unlock()
		time.Sleep(step)
	}
}

// commit takes proposals of nodes that are connected, one an entry, and has time
// pass in the log when something is due.
func (w *world) commit() {
	for {
		w.pause(time.Millisecond)
		w.mu.Lock()
		if w.over {
			w.mu.Unlock()
			return
		}
		n := w.nodes[w.rng.IntN(len(w.nodes))]
		if due := w.lead.NextDeadline(); due != 0 && due <= w.now() {
			w.append(nil)
		} else if !n.dead && !n.cut && len(n.queue) > 0 {
			p := n.queue[0]
			n.queue = n.queue[1:]
			p.done <- w.append(p.cmds)
		}
		w.mu.Unlock()
	}
}

// append is called with mu held.
func (w *world) append(cmds [][]byte) [][]byte {
	e := entry{w.feature, w.now(), cmds}
	w.lead.SetFeatureVersion(e.feature)
	w.log, w.idle = append(w.log, e), false
	replies := w.lead.Apply(uint64(len(w.log)), e.now, cmds)
	for i := range replies {
		if w.listen != nil {
			w.listen(cmds[i], replies[i])
		}
	}
	return replies
}

const logTime = 1_000_000

func (w *world) now() int64 { return logTime + time.Since(w.began).Milliseconds() }

// follow applies the log on a node, late, and now and then skips a part of it.
func (n *node) follow() {
	w := n.w
	for {
		w.pause(3 * time.Millisecond)
		w.mu.Lock()
		behind := len(w.log) - n.applied
		switch {
		case w.over:
			w.mu.Unlock()
			return
		case n.dead || n.cut || behind == 0:
		case behind > 5 && w.rng.IntN(4) == 0:
			n.install()
		default:
			for range min(behind, 1+w.rng.IntN(5)) {
				n.applied++
				e := w.log[n.applied-1]
				n.engine.SetFeatureVersion(e.feature)
				n.engine.Apply(uint64(n.applied), e.now, e.cmds)
			}
		}
		w.mu.Unlock()
	}
}

// install gives a node the leader's state in place of the entries it lacks.
func (n *node) install() {
	var b bytes.Buffer
	frozen := n.w.lead.Freeze()
	defer frozen.Release()
	if _, err := frozen.WriteTo(&b); err != nil {
		n.w.t.Error(err)
	}
	n.applied = len(n.w.log)
	if err := n.engine.Restore(&b); err != nil {
		n.w.t.Error(err)
	}
}

// do has the leader commit a command of nobody who waits.
func (w *world) do(args ...string) resp.Reply {
	w.mu.Lock()
	defer w.mu.Unlock()
	return parseReply(w.append([][]byte{core.EncodeCommand(nil, 0, args)})[0])
}

func (w *world) set(n *node, f func(n *node)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(n)
}

// kill ends a node without a word; what it proposed is lost.
func (w *world) kill(n *node) {
	w.set(n, func(n *node) { n.dead, n.queue = true, nil })
}

// restart is the node's next start, also of one that is dead.
func (w *world) restart(n *node) {
	w.set(n, func(n *node) {
		n.dead = true
		n.w.wg.Go(n.blocker.Close)
		n.boot()
	})
}

// blocked is a client that was told to wait.
type blocked struct {
	n     *node
	reply chan resp.Reply
	gone  chan struct{}
	left  bool
	c     *core.Client
}

// block has a client of a node carry out a command.
func (w *world) block(n *node, line string) *blocked {
	w.mu.Lock()
	n.clients++
	c := core.NewClient(core.ClientConfig{ID: n.clients, Created: time.Now()})
	blocker, args := n.blocker, strings.Fields(line)
	w.mu.Unlock()
	b := &blocked{n: n, reply: make(chan resp.Reply, 1), gone: make(chan struct{}), c: c}
	spec := blocker.table().Lookup(args[0])
	w.wg.Go(func() {
		reply, err := blocker.waitFor(c, spec, args, b.gone)
		if err != nil {
			reply = resp.Error("UNKNOWN " + err.Error())
		}
		b.reply <- reply
	})
	return b
}

func (b *blocked) leave() {
	b.left = true
	close(b.gone)
}

// end closes everything, so that no goroutine stays.
func (w *world) end() {
	w.mu.Lock()
	for _, n := range w.nodes {
		n.dead = true
	}
	w.over = true
	nodes := slices.Clone(w.nodes)
	w.mu.Unlock()
	for _, n := range nodes {
		n.blocker.Close()
	}
	w.wg.Wait()
}

func lines(r resp.Reply) string {
	switch r.Kind {
	case resp.ArrayKind, resp.ItemsKind:
		var all []string
		for _, e := range r.Elems {
			all = append(all, lines(e))
		}
		return strings.Join(all, " ")
	case resp.IntKind:
		return strconv.FormatInt(r.Int, 10)
	case resp.NullKind, resp.NullArrayKind:
		return "nil"
	}
	return r.Str
}

// encodeWords is a command about one client in the form of the log.
func encodeWords(name string, id blockstate.ID, more ...string) []byte {
	args := []string{name, id.Origin, fmt.Sprint(id.Start), fmt.Sprint(id.Number)}
	return core.EncodeCommand(nil, 0, append(args, more...))
}

// fieldsOf is a line as a command.
func fieldsOf(b *Blocker, line string) (*core.Spec, []string) {
	args := strings.Fields(line)
	return b.table().Lookup(args[0]), args
}
