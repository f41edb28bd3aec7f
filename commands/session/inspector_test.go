package session

import (
	"context"
	"errors"
	"testing"
)

func TestInspectionObeysProtectedModeAndKill(t *testing.T) {
	r := newRig(t, 1)
	r.host.ProtectedMode = true
	inspector := r.handler.Inspector()
	if _, err := inspector.Open(t.Context(), "192.0.2.7:4711", 0); !errors.Is(err, ErrProtected) {
		t.Errorf("a remote client got %v", err)
	}
	s, err := inspector.Open(t.Context(), "127.0.0.1:4711", 0)
	if err != nil {
		t.Fatal(err)
	}
	if reply, err := s.Do("EXISTS", "k"); err != nil || reply.IsError() {
		t.Errorf("EXISTS: %v, %v", reply, err)
	}
	s.session.client.Kill() // as when its user is deleted
	if _, err := s.Do("EXISTS", "k"); !errors.Is(err, context.Canceled) {
		t.Errorf("after Kill: %v", err)
	}
	if s.Close(); inspector.Active() != 0 {
		t.Errorf("%d sessions remain", inspector.Active())
	}
}
