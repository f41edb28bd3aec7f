package session

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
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

func TestInspectionStopsReadingWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, 1), time.Now()
		r.logs[0].Hang = true
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s, err := r.handler.Inspector().Open(ctx, "127.0.0.1:4711", 0)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		s.RequireLeader()
		if _, err := s.Do("GET", "k"); err == nil || time.Since(began) != time.Second {
			t.Errorf("got error %v after %v", err, time.Since(began))
		}
	})
}
