package pubsub

import (
	"fmt"
	"strings"
	"testing"

	"coordd/resp"
)

func TestSubscriptionMemoryIsLimitedAndReturned(t *testing.T) {
	const limit = 200_000
	endings := map[string]func(*rig, *conn, string){
		"disconnect":  func(r *rig, c *conn, _ string) { r.node(0).hub.Leave(c.Client, true) },
		"RESET":       func(r *rig, c *conn, _ string) { r.node(0).hub.Leave(c.Client, false) },
		"unsubscribe": func(r *rig, c *conn, kind string) { r.do(c, kind+"UNSUBSCRIBE") },
	}
	for _, topics := range []struct{ kind, prefix string }{{"", "c"}, {"P", "*"}, {"S", "{s}"}, {"", "__keyspace@0__:"}} {
		r := newRig(t, 1, 3)
		memory := &r.node(0).hub.memory
		memory.limit = func() int { return limit }
		subscribes := func(c *conn, i int) bool {
			r.do(c, topics.kind+"SUBSCRIBE", fmt.Sprint(topics.prefix, i))
			return !strings.HasPrefix(r.received(c)[0], "OOM ")
		}
		for ending, end := range endings {
			greedy, modest, count := r.dial(0, resp.RESP2), r.dial(0, resp.RESP2), 0
			for count < 1000 && subscribes(greedy, count) {
				count++
			}
			if used := memory.used.Load(); used > limit || used < limit*9/10 {
				t.Errorf("%v: %d subscriptions take %d bytes", topics, count, used)
			}
			if !subscribes(modest, count) {
				t.Errorf("%v: a connection's first subscription was refused", topics)
			}
			if inOneGroup := topics.kind == "S" || topics.prefix == "c"; subscribes(modest, count+1) != inOneGroup {
				t.Errorf("%v: a connection's second subscription must be accepted: %v", topics, inOneGroup)
			}
			end(r, greedy, topics.kind)
			end(r, modest, topics.kind)
			if used := memory.used.Load(); used != 0 {
				t.Errorf("%v: %d bytes remain after %s", topics, used, ending)
			}
		}
	}
}

func TestOneCommandRestoresAllSubscriptions(t *testing.T) {
	r := newRig(t, 1, 3)
	hub, c := r.node(0).hub, r.dial(0, resp.RESP2)
	all := []string{"SUBSCRIBE"}
	for i := range 100 {
		all = append(all, fmt.Sprint("channel", i))
		r.do(c, "SUBSCRIBE", all[i+1])
	}
	limit := int(hub.memory.used.Load())
	hub.memory.limit = func() int { return limit }
	hub.Leave(c.Client, true)
	c = r.dial(0, resp.RESP2)
	r.do(c, all...)
	if got := r.received(c); len(got) != 100 {
		t.Errorf("got %q", got)
	}
}

func TestRemainingSubscriptionsSurviveShrinking(t *testing.T) {
	r := newRig(t, 1, 1)
	staying, leaving := r.dial(0, resp.RESP2), r.dial(0, resp.RESP2)
	r.do(staying, "SUBSCRIBE", "kept")
	r.do(staying, "PSUBSCRIBE", "k*")
	many := []string{"SUBSCRIBE"}
	for i := range 2000 {
		many = append(many, fmt.Sprint("channel", i))
	}
	r.do(leaving, many...)
	r.do(leaving, "UNSUBSCRIBE")
	r.received(staying)
	r.do(leaving, "PUBLISH", "kept", "news")
	if got := r.received(staying); len(got) != 2 {
		t.Errorf("got %q, want the message for the channel and the pattern", got)
	}
	p := r.node(0).hub.place.Load().part(0)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.peak > len(many)/4 {
		t.Errorf("the maps keep space for %d topics", p.peak)
	}
}
