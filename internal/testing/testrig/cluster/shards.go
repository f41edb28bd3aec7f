package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"coordd/internal/health"
	"coordd/internal/reshardplan"
)

// ReshardWithin limits a reshard or a rebalance.
const ReshardWithin = 3 * time.Minute

// Reshard sends CLUSTER RESHARD with args.
func (n *Node) Reshard(args ...string) (reshardplan.Plan, error) {
	return queryJSON[reshardplan.Plan](n, append([]string{"CLUSTER", "RESHARD"}, args...)...)
}

// Report returns the node's CLUSTER STATUS.
func (n *Node) Report() (health.Report, error) {
	return queryJSON[health.Report](n, "CLUSTER", "STATUS")
}

func queryJSON[V any](n *Node, args ...string) (v V, err error) {
	reply, err := n.Try(args...)
	if err != nil {
		return v, err
	}
	if reply.IsError() {
		return v, fmt.Errorf("%s: %v: %s", n.Name, args, reply.Str)
	}
	err = json.Unmarshal([]byte(reply.Str), &v)
	return v, err
}

// AdminSpec describes "coordd cluster args..." against the node.
func (n *Node) AdminSpec(args ...string) Spec {
	return Spec{Name: "coordd cluster", Path: n.Binary, Args: slices.Concat([]string{"cluster"}, args, []string{"--addr", n.Addr})}
}

// Admin runs "coordd cluster args...", which must succeed, and returns its output.
func (n *Node) Admin(t T, args ...string) string {
	t.Helper()
	stdout, stderr, code, err := Run(n.AdminSpec(args...), "", ReshardWithin)
	if err != nil || code != 0 {
		t.Fatalf("coordd cluster %v: exit status %d, error %v: %s%s", args, code, err, stdout, stderr)
	}
	return stdout
}

// Layout is the shape of a cluster in which nothing is moving.
type Layout struct {
	Nodes, Replicas int
	Groups          int // that own slots; 0 accepts any number
}

// WaitLayout waits until the node reports a healthy cluster of that shape.
func (n *Node) WaitLayout(t T, want Layout) (report health.Report) {
	t.Helper()
	Poll(t, ReshardWithin, fmt.Sprintf("the layout %+v", want), func() (err error) {
		if report, err = n.Report(); err == nil {
			err = want.check(report)
		}
		if err != nil {
			time.Sleep(5 * PollEvery) // a report queries every node
		}
		return err
	})
	return report
}

func (want Layout) check(r health.Report) error {
	if r.State != health.Healthy || r.Rebalancing || len(r.Nodes) != want.Nodes {
		return fmt.Errorf("%d nodes, %s, rebalancing %v: %q", len(r.Nodes), r.State, r.Rebalancing, r.Problems)
	}
	groups := 0
	for _, g := range r.Groups {
		if g.SlotCount() == 0 {
			continue
		}
		if groups++; g.Voters != want.Replicas || len(g.Replicas) != want.Replicas {
			return fmt.Errorf("group %d has %d replicas, of which %d vote", g.ID, len(g.Replicas), g.Voters)
		}
	}
	if want.Groups != 0 && groups != want.Groups {
		return fmt.Errorf("%d groups own slots", groups)
	}
	return nil
}

// RequireEqualReplicas is RequireEqual for a group that only some nodes host.
func (c *Cluster) RequireEqualReplicas(t T, g int) (uint64, string) {
	t.Helper()
	return requireEqual(t, g, c.raftOfVoters)
}

// raftOfVoters fails unless every voter of group g answers.
func (c *Cluster) raftOfVoters(g int) (voters []Raft, err error) {
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		if r, err := n.Raft(g); err == nil && (r.Role == "leader" || r.Role == "follower") {
			voters = append(voters, r)
		}
	}
	if len(voters) == 0 || len(voters) != len(voters[0].Voters) {
		return nil, fmt.Errorf("group %d: the replicas do not match the configuration: %+v", g, voters)
	}
	return voters, nil
}
