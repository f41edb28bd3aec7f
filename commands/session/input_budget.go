package session

import (
	"time"

	"coordd/resp"
)

var _ resp.BudgetSession = (*Session)(nil)

// Discarded implements resp.BudgetSession.
func (s *Session) Discarded() {
	s.skipTurn()
	r := s.beginPipeline(time.Now())
	s.advance(r)
	s.overflow(r, resp.ErrRequestTooLarge.Error())
	s.carryOut(r)
	s.endPipeline(r)
}

// Suspend implements resp.BudgetSession. Other connections must not wait for the unread input.
func (s *Session) Suspend(wait func()) {
	s.order.Begin(0)
	defer s.order.End()
	wait()
}
