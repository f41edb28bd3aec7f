package block

import (
	"context"
	"encoding"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	blockstate "coordd/commands/state/block"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/resp"
	"coordd/store"
)

// rig is a sharded cluster in synctest's time. All slots start in group 0. Each step
// returns when nothing more happens without time passing.
type rig struct {
	*shardtest.Cluster
	t     *testing.T
	nodes []*rigNode
}

// rigNode is a node whose effects and slot map can lag.
type rigNode struct {
	*shardtest.Node
	r       *rig
	blocker *Blocker
	stale   atomic.Pointer[shard.Map]
	clients uint64

	mu   sync.Mutex // guards held
	held map[int][]*commands.Effects
}

func inRig(t *testing.T, name string, f func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b := New(machine.Standalone(1).Table)
			r := &rig{t: t, Cluster: shardtest.New(b.table(), 1, func(_ int, e *commands.Engine) { e.Wake(blockstate.New(b.table).Wake) })}
			defer func() {
				for _, n := range r.nodes {
					n.blocker.Close()
				}
			}()
			f(r)
			r.sleep(3 * heardAfter)
			r.checkNothingLeft()
		})
	})
}

func (r *rig) checkNothingLeft() {
	for group := range r.Map().Groups {
		r.Engine(group).Inspect(0, func(tx *store.Tx) {
			tx.On(store.Waiting).Each(func(key string, _ store.Type) bool {
				r.t.Errorf("group %d still has the record %q", group, key)
				return true
			})
		})
	}
	for _, n := range r.nodes {
		n.blocker.clientsMu.Lock()
		if left := len(n.blocker.clients); left > 0 && n.blocker.ctx.Err() == nil {
			r.t.Errorf("%s still has %d clients", n.blocker.node.ID, left)
		}
		n.blocker.clientsMu.Unlock()
	}
}

func (r *rig) sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// node starts a node without replicas. A repeated id is a restart.
func (r *rig) node(id string) *rigNode {
	n := &rigNode{r: r, held: map[int][]*commands.Effects{}}
	n.blocker, _ = newNodeEngine()
	n.Node = r.Node(n.receive)
	r.nodes = append(r.nodes, n)
	n.blocker.Start(Node{ID: id, Start: uint64(len(r.nodes)), Cluster: n, RequestTimeout: time.Minute, Unavailable: errNowhere})
	synctest.Wait()
	return n
}

// receive passes effects through their codecs.
func (n *rigNode) receive(group int, original *commands.Effects) {
	e := *original
	e.Touched, e.Emitted = slices.Clone(e.Touched), slices.Clone(e.Emitted)
	for i, effect := range e.Emitted {
		if named, ok := effect.(interface{ EffectName() string }); ok && blockstate.EffectDecoders()[named.EffectName()] != nil {
			data, _ := effect.(encoding.BinaryAppender).AppendBinary(nil)
			e.Emitted[i], _ = blockstate.EffectDecoders()[named.EffectName()](data)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if held, ok := n.held[group]; ok {
		n.held[group] = append(held, &e)
	} else {
		n.blocker.Observe(group, &e)
	}
}

// hold delays the effects of groups until resume.
func (n *rigNode) hold(groups ...int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, group := range groups {
		n.held[group] = slices.Clip(n.held[group])
	}
}

// step delivers the effects held so far, and goes on holding.
func (n *rigNode) step(group int) {
	defer synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, e := range n.held[group] {
		n.blocker.Observe(group, e)
	}
	n.held[group] = nil
}

// resume delivers the held effects, or reports a gap in their place.
func (n *rigNode) resume(gap bool, groups ...int) {
	for _, group := range groups {
		n.mu.Lock()
		if gap {
			n.held[group] = []*commands.Effects{{Restored: true}}
		}
		for _, e := range n.held[group] {
			n.blocker.Observe(group, e)
		}
		delete(n.held, group)
		n.mu.Unlock()
		synctest.Wait()
	}
}

func (n *rigNode) Map() *shard.Map {
	if m := n.stale.Load(); m != nil {
		return m
	}
	return n.Node.Map()
}

// freezeMap hides new slot maps and groups from the node.
func (n *rigNode) freezeMap() (thaw func()) {
	m, replaced := *n.Map(), make(chan struct{})
	m.Replaced = replaced
	n.stale.Store(&m)
	return func() {
		n.stale.Store(nil)
		close(replaced)
		synctest.Wait()
	}
}

func (n *rigNode) host(group int, hosted bool) {
	n.Host(group, hosted)
	n.blocker.ReplicaChanged(group)
	synctest.Wait()
}

// crash stops the node from telling the logs anything.
func (n *rigNode) crash() {
	n.blocker.cancel()
	synctest.Wait()
}

// rigClient is a client in a blocking command.
type rigClient struct {
	n     *rigNode
	id    uint64
	leave func()
	reply atomic.Pointer[string]
}

func (n *rigNode) block(line string) *rigClient { return n.blockWith(line, nil) }

// blockAcross is block for a command that needs no transaction.
func (n *rigNode) blockAcross(line string) *rigClient {
	return n.blockWith(line, func([]string, bool) (resp.Reply, error) { return resp.Error("TRANSACTION"), nil })
}

func (n *rigNode) blockWith(line string, try func([]string, bool) (resp.Reply, error)) *rigClient {
	defer synctest.Wait()
	n.clients++
	connected, disconnect := context.WithCancel(context.Background())
	c := &rigClient{n: n, id: n.clients, leave: func() { disconnect(); synctest.Wait() }}
	spec, args := fieldsOf(n.blocker, line)
	group := n.Map().Owner(blockstate.HomeSlot(n.blocker.table(), args))
	go func() {
		o := n.blocker.Wait(Request{
			Client: core.NewClient(core.ClientConfig{ID: c.id}), Group: group, Spec: spec, Args: args,
			Gone: connected.Done, Queued: func() {}, Reread: func() {}, Transact: try,
		})
		text := flat(o.Reply)
		if o.State == Failed {
			text = "failed"
		}
		c.reply.Store(&text)
	}()
	return c
}

func (c *rigClient) unblock() {
	go c.n.blocker.Unblock(c.id, false)
	synctest.Wait()
}

func (c *rigClient) outcome() string {
	if text := c.reply.Load(); text != nil {
		return *text
	}
	return "blocked"
}

func (c *rigClient) expect(want string) {
	c.n.r.t.Helper()
	if got := c.outcome(); got != want {
		c.n.r.t.Fatalf("client %d: got %q, want %q", c.id, got, want)
	}
}

// flat shows a reply as RESP2 has it, and only the code of an error.
func flat(reply resp.Reply) string {
	if reply.IsError() {
		return strings.Fields(reply.Str)[0]
	}
	return lines(parseReply(reply.Append(nil, resp.RESP2)))
}

// do runs a command in the group that owns its first key.
func (r *rig) do(format string, a ...any) string {
	defer synctest.Wait()
	args := strings.Fields(fmt.Sprintf(format, a...))
	return flat(r.Do(r.Map().Owner(blockstate.HomeSlot(r.nodes[0].blocker.table(), args)), args...))
}

func (r *rig) expect(line, want string) {
	r.t.Helper()
	if got := r.do("%s", line); got != want {
		r.t.Fatalf("%s: got %q, want %q", line, got, want)
	}
}

// release begins to move the slots of keys, and returns the rest of the move.
func (r *rig) release(to int, keys ...string) (finish func()) {
	defer synctest.Wait()
	m := r.Release(shardtest.SlotsOf(keys...), to)
	return func() {
		m.Activate()
		synctest.Wait()
		m.Finish()
		synctest.Wait()
	}
}

func (r *rig) move(to int, keys ...string) { r.release(to, keys...)() }
