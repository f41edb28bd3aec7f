package block

import (
	"time"

	"coordd/commands/core"
	"coordd/resp"
)

// Sleep blocks a client whose command waits outside the log, until news has a value. Otherwise the wait
// ends at the deadline, unless that is zero, or as CLIENT UNBLOCK, a change of ACL rules or the end of
// the connection would end a blocking read, with the same error replies.
func (b *Blocker) Sleep(c *core.Client, spec *core.Spec, args []string, deadline time.Time, news <-chan struct{}, gone func() <-chan struct{}) (woken bool, refusal resp.Reply) {
	waiting := &client{Request: Request{Client: c, DB: c.State().DB, Spec: spec, Args: args, Gone: gone}, b: b}
	waiting.current = signalWait{waiting, news}
	o := waiting.run(deadline)
	if o.Reply.IsError() {
		return false, o.Reply
	}
	return o.State == Served, resp.Reply{}
}

// signalWait is the strategy of Sleep.
type signalWait struct {
	*client
	signal <-chan struct{}
}

func (w signalWait) start() Outcome           { return Outcome{State: Empty} }
func (w signalWait) changed() <-chan struct{} { return w.signal }
func (w signalWait) stop()                    {}

func (w signalWait) check() Outcome {
	if w.sleeper.ended != notEnded {
		return Outcome{State: Empty}
	}
	return Outcome{State: Served}
}
