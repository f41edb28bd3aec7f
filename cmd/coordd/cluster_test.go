package main

import (
	"errors"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

// awaitClusterOutput repeats coordd cluster until its output or error contains want. A
// node that is slow to answer counts as down, which changes the outcome for a moment.
func awaitClusterOutput(t *testing.T, want string, via *servertest.Node, args ...string) {
	t.Helper()
	testwait.Until(t, want, func() bool {
		var out strings.Builder
		if err := run(t.Context(), append([]string{"cluster", "--addr", via.Addr()}, args...), &out, &out); err != nil {
			out.WriteString(err.Error())
		}
		t.Log(args, out.String())
		return strings.Contains(out.String(), want)
	})
}

func TestClusterDrain(t *testing.T) {
	users := writeFile(t, "users.acl", "user default on nopass ~* &* +@all\nuser app on >-pw ~* +@all -@admin\n")
	nodes := servertest.StartCluster(t, 2, servertest.WithSetting("aclfile", users)).Nodes
	a, b := nodes[0], nodes[1]
	for _, action := range nodeActions {
		awaitClusterOutput(t, "NOPERM", a, action.name, a.Addr(), "--user", "app", "--password", "-pw")
	}
	awaitClusterOutput(t, "takes one NODE", a, "drain")
	awaitClusterOutput(t, "Unknown node nobody (give the ID or the client address", a, "drain", "nobody")
	awaitClusterOutput(t, a.Server().ID()+" is drained", b, "drain", a.Addr())
	testwait.Until(t, "the other node leads", b.Server().IsLeader)
	awaitClusterOutput(t, "last eligible node", a, "drain", b.Server().PeerAddr())
	awaitClusterOutput(t, `"state": "undrained"`, a, "undrain", a.Server().ID()[:8], "--json")
}

func TestClusterRemoveKeepsTheQuorum(t *testing.T) {
	short.Skip(t)
	c := servertest.StartCluster(t, 3)
	dead := c.Nodes[0]
	dead.Stop()
	leader := c.Leader()
	awaitClusterOutput(t, "would lose the quorum", leader, "remove", leader.Addr())
	awaitClusterOutput(t, "is removed", leader, "remove", dead.Server().ID())
	awaitClusterOutput(t, "is removed", leader, "remove", leader.Addr())
	testwait.Until(t, "the node stops", func() bool { return errors.Is(leader.Server().Err(), server.ErrRemoved) })
}
