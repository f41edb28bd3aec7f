package transport

import (
	"errors"
	"time"
)

var errSteppedDown = errors.New("this node has stepped down because it cannot replicate")

// stepDown is a call of StepDown. Its methods accept nil.
type stepDown struct {
	term   uint64
	until  time.Time // by when the others can have elected a leader
	cutOff func() bool
}

// maxSitOut keeps an old step-down from delaying the election after an unrelated outage.
const maxSitOut = time.Minute

// StepDown ends this node's leadership of term without sending anything, which a transfer would
// need to. The heartbeats stop, so leader leases stay valid. The node might win again with its
// longer log, so it sits out the election, and further ones while cutOff returns true.
func (t *Transport) StepDown(term uint64, cutOff func() bool) {
	t.stepDown.Store(&stepDown{term, time.Now().Add(RPCTimeout + 4*t.cfg.HeartbeatTimeout), cutOff})
}

func (s *stepDown) ended(term uint64) bool { return s != nil && term == s.term }

func (s *stepDown) sitsOut() bool {
	return s != nil && (time.Now().Before(s.until) || time.Since(s.until) < maxSitOut && s.cutOff())
}
