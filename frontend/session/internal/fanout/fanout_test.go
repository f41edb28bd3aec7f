package fanout

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/shard"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// echoSender answers each key with its name, and refuses the first call.
type echoSender struct {
	Sender
	calls []string
}

func (*echoSender) Await(int, resp.Reply) error { return nil }

func (s *echoSender) Send(calls ...Call) (results []Result) {
	for _, c := range calls {
		reply := resp.Array()
		for _, key := range c.Args[1:] {
			reply.Elems = append(reply.Elems, resp.Simple(key))
		}
		if s.calls == nil {
			reply = commands.WrongGroup()
		}
		s.calls, results = append(s.calls, strings.Join(c.Args[1:], " ")), append(results, Result{Reply: reply})
	}
	return results
}

func TestOnlyRefusedKeysAreSentAgain(t *testing.T) {
	cluster := testnode.Fixed(make([]shard.Group, 2), func(slot uint16) int { return int(slot) / 8192 })
	p, run := &Planner{Router: &routing.Router{Node: &routing.Node{Cluster: cluster, HasLeader: func(int) bool { return true }}}}, &echoSender{}
	p.Refresh()
	mget := p.Run(run, &core.Spec{Flags: core.Read}, []string{"MGET", "a", "b", "{a}2"})
	if want := []string{"a {a}2", "b", "a {a}2"}; !slices.Equal(run.calls, want) {
		t.Errorf("sent %q, want %q", run.calls, want)
	}
	if got := string(mget.Append(nil, resp.RESP2)); got != "*3\r\n+a\r\n+b\r\n+{a}2\r\n" {
		t.Errorf("gathered %q", got)
	}
}
