package pubsub

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// words is a reply or message in one line.
func words(r resp.Reply) string {
	switch r.Kind {
	case resp.IntKind:
		return fmt.Sprint(r.Int)
	case resp.ArrayKind, resp.PushKind:
		var all []string
		for _, e := range r.Elems {
			all = append(all, words(e))
		}
		return strings.Join(all, " ")
	}
	return r.Str
}

// received is all that a connection has got since it was last looked at.
func (r *rig) received(c *conn) []string {
	r.delivered()
	var all []string
	for reply := range c.Replies {
		all = append(all, words(reply))
	}
	return all
}

func requireReceived(t *testing.T, r *rig, c *conn, want ...string) {
	t.Helper()
	if got := r.received(c); !slices.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
}

// Channels belong to groups, patterns to all of them, and no message comes twice.
func TestSeveralGroups(t *testing.T) {
	r := newRig(t, 2, 4)
	a, b, publisher := r.dial(0, resp.RESP2), r.dial(1, resp.RESP2), r.dial(0, resp.RESP2)
	r.do(a, "PSUBSCRIBE", "chan*")
	r.do(a, "SUBSCRIBE", "__keyspace@0__:k")
	r.received(a)
	var want, wantPattern []string
	for i := range 20 {
		name := fmt.Sprint("channel", i)
		r.do(b, "SUBSCRIBE", name)
		want = append(want, fmt.Sprintf("subscribe %s %d", name, i+1))
		r.execute(publisher, []string{"PUBLISH", name, "x"})
		r.delivered()
		want = append(want, "message "+name+" x")
		wantPattern = append(wantPattern, "pmessage chan* "+name+" x")
	}
	requireReceived(t, r, b, want...)
	requireReceived(t, r, a, wantPattern...)
	all := strings.Join(r.registered(), "\n")
	if n := strings.Count(all, "p chan* 1"); n != 4 {
		t.Errorf("the pattern is counted in %d groups, want 4:\n%s", n, all)
	}
	if n := strings.Count(all, "c __keyspace@0__:k 1"); n != 1 {
		t.Errorf("the channel of events is counted in %d groups, want 1:\n%s", n, all)
	}
	if got, want := r.node(0).hub.Stats(), (Stats{Channels: 1, Patterns: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	r.node(0).hub.Leave(a.Client, true)
	r.node(1).hub.Leave(b.Client, false)
	r.await(func() bool { return len(r.registered()) == 0 })
}

// A node that comes back has no subscribers, whatever it had told, and a new
// subscriber hears nothing of what an old log repeats.
func TestRestart(t *testing.T) {
	r := newRig(t, 2, 1)
	old, other := r.dial(0, resp.RESP2), r.dial(1, resp.RESP2)
	r.do(old, "SUBSCRIBE", "news")
	r.do(other, "SUBSCRIBE", "news")
	if got := words(r.execute(other, []string{"PUBLISH", "news", "x"})); got != "2" {
		t.Errorf("%s receivers, want 2", got)
	}
	r.restart(t, 0)
	r.await(func() bool { return slices.Equal(r.registered(), []string{"0: c news 1"}) })
	fresh := r.dial(0, resp.RESP2)
	r.node(0).hub.Effects(0, &commands.Effects{Emitted: []any{
		core.Message{Channel: "news", Payload: "old"},
		pubsubstate.Registered{Node: "node0", Start: 1, Batch: 1000}, // of the earlier start: not ours any more
	}})
	r.do(fresh, "SUBSCRIBE", "news")
	requireReceived(t, r, fresh, "subscribe news 1")
	r.execute(other, []string{"PUBLISH", "news", "new"})
	requireReceived(t, r, fresh, "message news new")
}

// Messages of entries before the one that counts a subscriber are not its.
func TestNothingFromBefore(t *testing.T) {
	r := newRig(t, 1, 1)
	c := r.dial(0, resp.RESP2)
	r.setOffline(true)
	done := make(chan resp.Reply)
	go func() { done <- r.execute(c, []string{"SUBSCRIBE", "news"}) }()
	part := r.node(0).hub.place.Load().part(0)
	r.await(func() bool { return part.queue.wanted.Load() })
	part.effects(&commands.Effects{Emitted: []any{core.Message{Channel: "news", Payload: "before"}}})
	r.setOffline(false)
	reply := <-done
	r.execute(c, []string{"PUBLISH", "news", "after"})
	r.delivered()
	c.Receive(reply.Append(nil, resp.RESP2)) // which the message must not overtake
	c.Release()
	requireReceived(t, r, c, "subscribe news 1", "message news after")
}

// Without a leader a client is subscribed in the end, and counted when there is
// one again. What the log brings until then is its, since it may have been published
// after the reply.
func TestWithoutLeader(t *testing.T) {
	r := newRigWithin(t, 1, 1, 20*time.Millisecond)
	hub := r.node(0).hub
	c := r.dial(0, resp.RESP3)
	r.await(func() bool {
		p := hub.place.Load().part(0)
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.replay.ended
	})
	r.setOffline(true)
	r.do(c, "SUBSCRIBE", "news", ownChannel)
	r.do(c, "PSUBSCRIBE", "*master")
	requireReceived(t, r, c, "subscribe news 1", "subscribe +switch-master 2", "psubscribe *master 3")
	hub.PublishHere(ownChannel, "x", nil)
	hub.PublishHere(ownChannel, "not for it", (*core.Client).TLS)
	requireReceived(t, r, c, "message +switch-master x", "pmessage *master +switch-master x")
	hub.Effects(0, &commands.Effects{Emitted: []any{core.Message{Channel: "news", Payload: "meanwhile"}}})
	requireReceived(t, r, c, "message news meanwhile")
	r.setOffline(false)
	r.await(func() bool { return len(r.registered()) == 2 })
	r.setOffline(true)
	r.do(c, "UNSUBSCRIBE")
	requireReceived(t, r, c, "unsubscribe +switch-master 2", "unsubscribe news 1")
	r.setOffline(false)
	r.await(func() bool { return slices.Equal(r.registered(), []string{"0: p *master 1"}) })
}

// The subscribers of a node that died are forgotten; one that was only taken for
// dead tells of its own again. So does one whose state was replaced.
func TestForget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, 1)
		a, b := r.dial(0, resp.RESP2), r.dial(1, resp.RESP2)
		r.do(a, "SUBSCRIBE", "news")
		r.do(b, "SUBSCRIBE", "news")
		r.node(0).hub.Close()
		synctest.Wait() // until its goroutines have ended, the hub may register again
		r.Logs[0].Apply(0, []string{logcmd.ForgetSubscribers, "node0", "1"})
		if got := r.registered(); !slices.Equal(got, []string{"0: c news 2"}) {
			t.Errorf("an earlier start was forgotten, but counted: %q", got)
		}
		r.Logs[0].Apply(0, []string{logcmd.ForgetSubscribers, "node0", "0"})
		if got := r.registered(); !slices.Equal(got, []string{"0: c news 1"}) {
			t.Errorf("counted: %q", got)
		}
		r.Logs[0].Apply(0, []string{logcmd.ForgetSubscribers, "node1", "0"})
		back := func() bool { return slices.Equal(r.registered(), []string{"0: c news 1"}) }
		r.await(back)
		r.Logs[0].Apply(0, []string{logcmd.Subscribers, "node1", "1", "9", "cnews", "7"})
		r.node(1).hub.Effects(0, &commands.Effects{Restored: true})
		r.await(back)
	})
}

// A node that takes over a snapshot does not know what was published meanwhile.
// Its subscribers are cut off, once they have what came before; nobody else is.
func TestGapsEndSubscriptions(t *testing.T) {
	r := newRig(t, 2, 1)
	gapped, pattern, silent, elsewhere := r.dial(1, resp.RESP2), r.dial(1, resp.RESP3), r.dial(1, resp.RESP2), r.dial(0, resp.RESP2)
	r.do(gapped, "SUBSCRIBE", "news")
	r.do(pattern, "PSUBSCRIBE", "n*")
	r.do(elsewhere, "SUBSCRIBE", "news")
	r.do(silent, "SUBSCRIBE", "other")
	r.do(silent, "UNSUBSCRIBE", "other")
	r.execute(elsewhere, []string{"PUBLISH", "news", "before"})
	r.node(1).hub.Effects(0, &commands.Effects{Restored: true})
	r.await(func() bool { return gapped.Killed.Load() && pattern.Killed.Load() })
	if got := r.received(gapped); got[len(got)-1] != "message news before" {
		t.Errorf("what came before was not delivered: %q", got)
	}
	if silent.Killed.Load() || elsewhere.Killed.Load() {
		t.Error("one was cut off who has missed nothing")
	}
}

// Many come and go at once; in the end the counts are right and everybody who
// stayed gets each message once, in order.
func TestManySubscribers(t *testing.T) {
	const clients, messages = 300, 20
	r := newRig(t, 2, 2)
	var all [clients]*conn
	var joining sync.WaitGroup
	for i := range all {
		joining.Go(func() {
			c := r.dial(i%2, resp.Proto(2+i%3/2))
			r.do(c, "SUBSCRIBE", "a", "b")
			if i%5 == 0 {
				c.node.hub.Leave(c.Client, true)
			}
			all[i] = c
		})
	}
	joining.Wait()
	r.await(func() bool {
		return len(r.registered()) == 2 && strings.HasSuffix(r.registered()[0], fmt.Sprint(clients*4/5))
	})
	var want []string
	for m := range messages {
		got := words(r.execute(all[0], []string{"PUBLISH", "a", fmt.Sprint(m)}))
		if got != fmt.Sprint(clients*4/5) {
			t.Fatalf("%s receivers, want %d", got, clients*4/5)
		}
		want = append(want, fmt.Sprint("message a ", m))
	}
	for i, c := range all {
		got := r.received(c)[2:]
		if i%5 == 0 && len(got) > 0 || i%5 != 0 && !slices.Equal(got, want) {
			t.Fatalf("client %d received %q", i, got)
		}
	}
}

// What waits to be handed out is bounded: applying waits.
func TestQueueIsBounded(t *testing.T) {
	for name, old := range map[string]item{
		"size": {what: "first", size: queueBytes, at: time.Now().Add(time.Hour)},
		"age":  {what: "first", size: 1, at: time.Now().Add(-2 * queueAge)},
	} {
		t.Run(name, func(t *testing.T) {
			var hub Hub
			hub.LimitQueues(queueBytes)
			q := newQueue(&hub.queueLimit)
			q.items, q.bytes, q.put = []item{old}, old.size, 1
			added := make(chan struct{})
			go func() {
				q.add("second", 1)
				close(added)
			}()
			if items := q.take(func() {}); len(items) != 1 || items[0].what != "first" {
				t.Errorf("%v: the second must wait", items)
			}
			if items := q.take(func() {}); len(items) != 1 || items[0].what != "second" {
				t.Errorf("then %v", items)
			}
			<-added
			q.close()
			q.settle()
			if items := q.take(func() {}); items != nil {
				t.Errorf("after the end: %v", items)
			}
		})
	}
}

// subscribeWithin has a client's next command be a transaction of a group: SUBSCRIBE,
// and a message on the last channel. It returns how many got that.
func (r *rig) subscribeWithin(t *testing.T, c *conn, group int, args ...string) (receivers int64) {
	t.Helper()
	r.await(func() bool { return r.knows(group, c.node) })
	c.number++
	word := c.node.hub.Ahead(c.Client, group, c.Author(c.number), c.node.table.Lookup("subscribe"), args)
	if word == nil {
		t.Fatalf("no word for %q in group %d", args, group)
	}
	if reply := r.Logs[group].Apply(0, word); reply.Str != "OK" {
		t.Fatal(reply)
	}
	receivers = r.Logs[group].Apply(0, []string{"PUBLISH", args[len(args)-1], "x"}).Int
	r.delivered()
	return receivers
}

// Who subscribes within a transaction listens from there on, is counted once, and
// gets what came meanwhile behind the reply.
func TestSubscribeWithinATransaction(t *testing.T) {
	r := newRig(t, 2, 3)
	c, other := r.dial(0, resp.RESP2), r.dial(1, resp.RESP2)
	name := "channel"
	group := r.owner(name)
	if n := r.subscribeWithin(t, c, group, "SUBSCRIBE", name, name); n != 1 {
		t.Errorf("%d receivers", n)
	}
	requireReceived(t, r, c)
	c.number-- // it is the same command
	r.do(c, "SUBSCRIBE", name)
	requireReceived(t, r, c, "subscribe channel 1", "message channel x")
	if got := words(r.execute(other, []string{"PUBLISH", name, "y"})); got != "1" {
		t.Errorf("%s receivers afterwards", got)
	}
	requireReceived(t, r, c, "message channel y")
	if spec := c.node.table.Lookup("subscribe"); c.node.hub.Ahead(c.Client, group, c.Author(9), spec, []string{"SUBSCRIBE", name}) != nil ||
		c.node.hub.Ahead(c.Client, (group+1)%3, c.Author(9), spec, []string{"SUBSCRIBE", "channel2{channel}"}) != nil {
		t.Error("it goes ahead where it listens already, or where no message comes from")
	}
	r.do(c, "UNSUBSCRIBE")
	r.await(func() bool { return len(r.registered()) == 0 })
}

// A client that was answered already, or that has gone, does not listen by what comes
// later, and is not counted for long.
func TestSubscribeWithinALateTransaction(t *testing.T) {
	r := newRig(t, 1, 1)
	late, gone := r.dial(0, resp.RESP2), r.dial(0, resp.RESP2)
	late.Follow(nil, late.number+1)
	r.subscribeWithin(t, late, 0, "SUBSCRIBE", "a")
	r.subscribeWithin(t, gone, 0, "SUBSCRIBE", "b")
	gone.End()
	gone.node.hub.Leave(gone.Client, true)
	r.await(func() bool { return len(r.registered()) == 0 })
	late.Release()
	requireReceived(t, r, late)
	if got := r.nodes[0].hub.Stats(); got != (Stats{}) {
		t.Errorf("%+v is left", got)
	}
}

// Subscribing needs a node that is part of a cluster.
func TestBeforeStart(t *testing.T) {
	hub := newTestHub(t, time.Second)
	table := commands.NewTable(hub.Groups()...)
	c := core.NewClient(core.ClientConfig{})
	for _, name := range []string{"subscribe", "unsubscribe"} {
		if reply := table.Lookup(name).Conn(c, []string{name, "x"}); !strings.HasPrefix(reply.Str, "LOADING") {
			t.Errorf("%s: %v", name, reply)
		}
	}
	hub.Leave(c, true)
	hub.Effects(0, &commands.Effects{})
	hub.PublishHere("x", "y", nil)
	hub.Delivered()
	hub.Close()
	if hub.Stats() != (Stats{}) {
		t.Error("nobody can listen to anything")
	}
	if _, err := NewHub(Config{}); err == nil {
		t.Error("a Config without anything is taken")
	}
}

// node is one of the rig's nodes.
func (r *rig) node(i int) *node { return r.nodes[i] }

// A long channel and a long pattern would take the product of their lengths to
// compare, on every node at once. That is refused, and no other message is.
func TestCostlyPatterns(t *testing.T) {
	const tooCostly = "ERR it takes too long to compare this channel with all patterns that clients are subscribed to; nothing was sent"
	r := newRig(t, 2, 1)
	c, long := r.dial(0, resp.RESP2), strings.Repeat("a", 1<<20)
	r.do(c, "PSUBSCRIBE", "*"+long+"b", "*["+long+"]c", "a*")
	r.received(c)
	for channel, want := range map[string]string{long: tooCostly, "ab": "1", "b" + long[:4]: "0"} {
		if got := words(r.Logs[0].Apply(0, []string{"PUBLISH", channel, "x"})); got != want {
			t.Errorf("PUBLISH to a channel of %d bytes: %s, want %s", len(channel), got, want)
		}
	}
	requireReceived(t, r, c, "pmessage a* ab x")
}
