package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/commands"
	"coordd/internal/testing/short"
	"coordd/server/servertest"
)

func TestClusterEnabledNo(t *testing.T) {
	short.Skip(t)
	srv := servertest.Start(t, servertest.WithSetting("cluster-enabled", "no"), servertest.WithSetting("groups", "2")).Server()
	ordinary, clusterPort := connect(t, redis.Options{Addr: srv.Addr()}), connect(t, redis.Options{Addr: srv.ClusterAddr()})
	const disabled = "ERR This instance has cluster support disabled"
	for _, c := range []struct {
		command               []any
		ordinary, clusterPort string
	}{
		{[]any{"CLUSTER", "INFO"}, disabled, "cluster_state:"},
		{[]any{"CLUSTER", "NODES"}, disabled, "myself"},
		{[]any{"CLUSTER", "SLOTS"}, disabled, "16383"},
		{[]any{"CLUSTER", "RESET"}, disabled, "not offered"},
		{[]any{"ASKING"}, disabled, "OK"},
		{[]any{"READONLY"}, disabled, "OK"},
		{[]any{"READWRITE"}, disabled, "OK"},
		{[]any{"INFO", "cluster"}, "cluster_enabled:0", "cluster_enabled:1"},
		{[]any{"HELLO"}, "mode:standalone", "mode:standalone"},
		{[]any{"CONFIG", "GET", "cluster-enabled"}, "cluster-enabled:no", "cluster-enabled:no"},
		{[]any{"CLUSTER", "STATUS"}, `"groups"`, `"groups"`},
	} {
		for db, want := range map[*redis.Client]string{ordinary: c.ordinary, clusterPort: c.clusterPort} {
			if got := fmt.Sprint(db.Do(t.Context(), c.command...).Result()); !strings.Contains(got, want) {
				t.Errorf("%v at %s: got %s, want %s", c.command, db, got, want)
			}
		}
	}
	must(t, connect(t, redis.Options{Addr: srv.Addr(), ClientName: commands.ToolClientName}).ClusterNodes(t.Context()).Err())
}

func TestReportRoleSparesClusterPorts(t *testing.T) {
	short.Skip(t)
	c := servertest.StartCluster(t, 3, servertest.WithSetting("report-role", "master"), servertest.WithSetting("groups", "2"))
	var ordinary, clusterPorts string
	for _, n := range c.Nodes {
		ordinary += connect(t, redis.Options{Addr: n.Server().Addr()}).Info(t.Context(), "replication").Val()
		clusterPorts += connect(t, redis.Options{Addr: n.Server().ClusterAddr()}).Info(t.Context(), "replication").Val()
	}
	if strings.Count(ordinary, "role:master") != 3 || !strings.Contains(clusterPorts, "role:slave") {
		t.Errorf("the ordinary ports report\n%s\nand the cluster ports\n%s", ordinary, clusterPorts)
	}
}

// A plain client that follows CLUSTER NODES writes at a cluster port. The manual has it skip that
// command, or has the nodes refuse it. It then writes at the master's ordinary port.
func TestPlainClientIsNotLedToAClusterPort(t *testing.T) {
	short.Skip(t)
	c := servertest.StartCluster(t, 3, servertest.WithSetting("groups", "6"), servertest.WithSetting("cluster-enabled", "no"))
	seed := dialRESP(t, c.Nodes[0].Addr(), "DBSIZE")
	if reply := sendEach(t, seed, "CLUSTER NODES"); !reply.IsError() {
		t.Errorf("CLUSTER NODES lists %s", reply.Str)
	}
	master := sendEach(t, seed, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster").Elems
	transaction := []string{"MULTI"}
	for i := range 20 {
		transaction = append(transaction, fmt.Sprintf("SET item:%d 1", i))
	}
	dialRESP(t, master[0].Str+":"+master[1].Str, append(transaction, "EXEC")...)
}
