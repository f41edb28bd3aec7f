package pubsub

import (
	"encoding"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
	"coordd/resp"
	"coordd/ring"
)

const moveTimeout = 10 * time.Second

// moveRig is a cluster whose slots move, and one node without replicas.
type moveRig struct {
	*shardtest.Cluster
	t       *testing.T
	link    *shardtest.LaggingNode
	hub     *Hub
	table   *commands.Table
	clients uint64
}

func withMoveRig(t *testing.T, groups int, test func(r *moveRig)) {
	withUnstartedRig(t, groups, func(r *moveRig) {
		r.start()
		test(r)
	})
}

func withUnstartedRig(t *testing.T, groups int, test func(r *moveRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &moveRig{t: t, hub: newTestHub(t, moveTimeout)}
		r.table = tableWith(r.hub, groups)
		r.Cluster = shardtest.New(r.table, groups, nil)
		r.link = r.LaggingNode(r.transmit)
		defer r.hub.Close()
		test(r)
	})
}

func (r *moveRig) start() {
	r.hub.Start(Cluster{Origin: "node", Start: 1, Cluster: r.link})
	synctest.Wait()
}

// transmit passes effects through their codecs.
func (r *moveRig) transmit(group int, e *commands.Effects) {
	e.Emitted = slices.Clone(e.Emitted)
	for i, effect := range e.Emitted {
		if named, ok := effect.(interface{ EffectName() string }); ok {
			e.Emitted[i] = must(pubsubstate.EffectDecoders()[named.EffectName()](must(effect.(encoding.BinaryAppender).AppendBinary(nil))))
		}
	}
	r.hub.Effects(group, e)
}

// dial connects a client and sends it commands.
func (r *moveRig) dial(lines ...string) *conn {
	r.clients++
	c := &conn{Conn: testnode.NewConn(core.ClientConfig{ID: r.clients, Origin: "node"}, resp.RESP2)}
	for _, line := range lines {
		<-r.send(c, line)
	}
	r.received(c)
	return c
}

// send starts a subscription command, and returns a channel that is closed with its reply.
func (r *moveRig) send(c *conn, line string) <-chan struct{} {
	replied := make(chan struct{})
	go func() {
		args := strings.Fields(line)
		spec, _ := r.table.Resolve(args)
		c.Receive(spec.Conn(c.Client, args).Append(nil, resp.RESP2))
		c.Release()
		close(replied)
	}()
	synctest.Wait()
	return replied
}

func (r *moveRig) received(c *conn) (all []string) {
	synctest.Wait()
	for reply := range c.Replies {
		all = append(all, words(reply))
	}
	if c.Killed.Load() {
		all = append(all, "disconnected")
	}
	return all
}

func (r *moveRig) expect(c *conn, want ...string) {
	r.t.Helper()
	if got := r.received(c); !slices.Equal(got, want) {
		r.t.Fatalf("received %q, want %q", got, want)
	}
}

// run sends a command to a group and checks its reply.
func (r *moveRig) run(group int, line, want string) {
	r.t.Helper()
	synctest.Wait()
	if got := words(r.Do(group, strings.Fields(line)...)); got != want {
		r.t.Fatalf("%s in group %d: %q, want %q", line, group, got, want)
	}
}

func (r *moveRig) owner(channel string) int { return r.Map().Owner(ring.SlotOf(channel)) }

func (r *moveRig) channelIn(group int) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint("c", i); r.owner(name) == group {
			return name
		}
	}
}
