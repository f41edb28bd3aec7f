package session

import (
	"strings"
	"testing"
)

func TestNodeIsChecked(t *testing.T) {
	type feed = Changes
	good := *newRig(t, 1).node
	good.Leases, good.Changes, good.Stopped = struct{ Leases }{}, struct{ feed }{}, t.Context().Done()
	if _, err := NewHandler(good); err != nil {
		t.Fatal(err)
	}
	for field, spoil := range map[string]func(n *Node){
		"Table":          func(n *Node) { n.Table = nil },
		"PubSub":         func(n *Node) { n.PubSub = nil },
		"RequestTimeout": func(n *Node) { n.RequestTimeout = -1 },
	} {
		bad := good
		spoil(&bad)
		if _, err := NewHandler(bad); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("without %s: %v", field, err)
		}
	}
}
