package session

import (
	"context"
	"testing"

	"coordd/frontend/session/internal/failure"
	"coordd/frontend/testnode"
)

// laterLog is a log whose reads take a while, in which something happens.
type laterLog struct {
	*testnode.Log
	meanwhile func()
}

func (l laterLog) Read(ctx context.Context) (int64, error) {
	l.meanwhile()
	return l.Log.Read(ctx)
}

// Commands that were judged by a node that did not know yet what had been decided are
// judged once more when it does; who asks for nothing forbidden notices nothing.
func TestRulesFromBeforeTheNodeWasAway(t *testing.T) {
	changed, nobody := "-"+failure.RulesChanged+"|", "-CLUSTERDOWN no leader accepted the request within 10 s: it is unreachable or overloaded; nothing was changed|"
	r := newRig(t, 1)
	r.expect(t, "SET my 1", "+OK|")
	old, now := &guest{[]string{"get", "set", "mget", "multi", "exec"}}, &guest{[]string{"mget", "set", "exec"}}
	learns := func() { r.client.SetJudge(now) }
	r.setLog(0, laterLog{r.logs[0], func() { learns() }})
	r.host.OnConfirm = func() error { learns(); return nil }
	for _, c := range []struct{ name, commands, want string }{
		{"a read", "GET my", changed},
		{"a read that is still permitted", "MGET my", "*1|$1|1|"},
		{"a write that is still permitted", "SET my 1", "+OK|"},
		{"one of a pipeline is not", "SET my 1\n GET my", "+OK|" + changed},
		{"a transaction", "MULTI\n SET my 2\n GET my\n EXEC", "+OK|+QUEUED|+QUEUED|" + changed},
		{"one that reads", "MULTI\n GET my\n EXEC", "+OK|+QUEUED|" + changed},
	} {
		t.Run(c.name, func(t *testing.T) {
			r.client.SetJudge(old)
			r.expect(t, c.commands, c.want)
		})
	}
	r.client.SetJudge(nil)
	r.expect(t, "GET my\n SET my 1", changed+"+OK|")
	r.host.OnConfirm = func() error { return context.DeadlineExceeded }
	r.client.SetJudge(nil)
	r.expect(t, "SET my 2", nobody)
	learns = func() {}
	r.expect(t, "GET my", "$1|1|")
}
