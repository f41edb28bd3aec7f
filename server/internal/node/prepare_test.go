package node

import (
	"errors"
	"net"
	"strconv"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

// startNode starts a node on free loopback ports, and closes it when the test ends.
func startNode(t *testing.T, flags ...string) *Node {
	t.Helper()
	listen := func() net.Listener {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		return ln
	}
	opts := Options{Listener: listen(), PeerListener: listen()}
	flags = append(flags, "--addr", opts.Listener.Addr().String(), "--peer-addr", opts.PeerListener.Addr().String())
	n, err := New(mustParse(t, flags), opts)
	if err == nil {
		err = n.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = n.Close()
		n.Wait()
	})
	return n
}

// startAtVersion returns a cluster of one node that has reached a feature version and stays there.
func startAtVersion(t *testing.T, version int) *Node {
	t.Helper()
	n := startNode(t, "--dir", t.TempDir(), "--max-feature-version", strconv.Itoa(version))
	for began := time.Now(); n.raft.FeatureVersion() < version; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatalf("feature version %d was not reached", version)
		}
	}
	return n
}

// Slots can hold state of the cluster's version, such as the messages of idempotent producers.
func TestSlotsWaitForTheDestinationsFeatureVersion(t *testing.T) {
	held, latest := startAtVersion(t, features.Oldest), startAtVersion(t, features.Latest)
	for _, c := range []struct {
		registry, group *Node
		want            error
	}{{held, held, nil}, {latest, latest, nil}, {latest, held, raftfsm.ErrUnavailable}} {
		g := c.group.raft.Local(shards.First)
		if _, err := c.registry.logged.ServePrepare(t.Context(), g, "", nil); !errors.Is(err, c.want) {
			t.Errorf("cluster at %d, group at %d: got %v, want %v", c.registry.raft.FeatureVersion(), g.FeatureVersion(), err, c.want)
		}
	}
}
