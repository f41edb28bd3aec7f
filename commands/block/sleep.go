package block

import (
	"time"

	"coordd/commands"
	"coordd/resp"
)

// Sleep blocks a client whose command waits outside the log, until news has a value. Otherwise the wait
// ends at the deadline, unless that is zero, or as CLIENT UNBLOCK, a change of ACL rules or the end of
// the connection would end a blocking read, with the same error replies.
func (b *Blocker) Sleep(c *commands.Client, spec *commands.Spec, args []string, deadline time.Time, news <-chan struct{}, gone func() <-chan struct{}) (woken bool, refusal resp.Reply) {
	var limit time.Duration
	now := time.Now()
	if !deadline.IsZero() {
		limit = max(deadline.Sub(now), 1)
	}
	s := b.fallAsleep(c, spec, args, limit, now)
	defer b.wakeUp(c, s)
	why := s.sleep(news, gone)
	if why == answered {
		return true, refusal
	}
	if reply := b.nothing(s, why); reply.IsError() {
		refusal = reply
	}
	return false, refusal
}
