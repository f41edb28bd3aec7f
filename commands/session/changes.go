package session

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// Changes serves the change feed.
type Changes interface {
	// Changes runs CHANGES, which may block, and returns its reply in resp.Wire form. timeout bounds each
	// request to the groups, and gone is as for Blocker. An error is a group's.
	Changes(c *commands.Client, db int, spec *commands.Spec, args []string, timeout func() context.Context, gone func() <-chan struct{}) ([]byte, error)
}

// changes sends earlier replies first, since the command may block.
func (s *Session) changes(r *run, spec *commands.Spec, args []string) {
	s.carryOut(r)
	s.sendAll(r)
	_ = s.wire.Flush() // an error has ended the connection, which Gone reports
	s.wire.ReleaseInput()
	s.order.Release()
	s.client.Running(spec)
	waited := false
	gone := func() <-chan struct{} { waited = true; return s.wire.Gone() }
	wire, err := s.cfg.Changes.Changes(s.client, s.state.DB, spec, args, s.requestContext, gone)
	if waited {
		r.began = time.Now() // waiting does not count as the command's time
		if isClosed(s.wire.Gone()) {
			s.end()
			if s.wire.Draining() {
				return // clients reconnect by themselves, but would report an error
			}
		}
	}
	s.note(r, spec, args)
	if err != nil {
		s.write(r, spec, resp.Error(s.failure(err, false)))
	} else {
		s.writeWire(r, spec, wire)
	}
	s.fold(r)
	if len(r.out) >= sendAt {
		s.send(r)
	}
}
