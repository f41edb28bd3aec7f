package servertest_test

import (
	"testing"
	"time"

	"coordd/client"
	"coordd/server/servertest"
)

// doc: expiry-go
func dial(t *testing.T, node *servertest.Node) *client.Client {
	db, err := client.DialLocal(t.Context(), node, client.DialConfig{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func TestSessionExpires(t *testing.T) {
	node := servertest.Start(t, servertest.Ephemeral())
	db := dial(t, node)
	if err := db.Set(t.Context(), "session", "ada", time.Hour).Err(); err != nil {
		t.Fatal(err)
	}
	node.FastForward(time.Hour)
	if n, err := db.Exists(t.Context(), "session").Result(); n != 0 || err != nil {
		t.Fatalf("got %d sessions, %v", n, err)
	}
}

// end

// doc: partition-go
func TestWriteDuringPartition(t *testing.T) {
	t.Parallel()
	cluster := servertest.StartCluster(t, 3)
	isolated := cluster.Leader()
	cluster.Partition(isolated)
	if err := dial(t, cluster.Leader()).Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	cluster.Heal()
	if got, err := dial(t, isolated).Get(t.Context(), "k").Result(); got != "v" {
		t.Fatalf("got %q, %v", got, err)
	}
}

// end
