package rpc

import (
	"errors"
	"slices"
	"testing"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/peer"
)

func TestOutsidersMayOnlyBootstrapAndJoin(t *testing.T) {
	s := NewServer(func() string { return "ours" }, func(f func()) { f() })
	for v := range Status + 1 {
		s.Handle(v, func(Request) ([]byte, error) { return nil, nil })
	}
	for clusterID, want := range map[string][]peer.Verb{"": {Hello, Promise, Form, Join, Status}, "other": {Hello, Promise, Form, Status}} {
		for v := range Status + 1 {
			s.Serve(peer.Identity{Cluster: clusterID}, v, nil, func(_ []byte, err error) {
				if slices.Contains(want, v) != (err == nil) {
					t.Errorf("verb %d from cluster %q: %v", v, clusterID, err)
				}
			})
		}
	}
}

func TestOnlyDeclaredErrorsSurviveTheWire(t *testing.T) {
	declared := NewError("not yet")
	_, wrapped := result(nil, errors.New("request 22: not yet"))
	_, unavailable := result(nil, errors.New(cluster.ErrUnavailable.Error()))
	if !errors.Is(wrapped, declared) || errors.Is(unavailable, declared) || errors.Is(unavailable, cluster.ErrUnavailable) {
		t.Errorf("misread %q or %q", wrapped, unavailable)
	}
}
