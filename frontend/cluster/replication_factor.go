package cluster

import (
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
)

// Placer knows how many nodes hold each group.
type Placer interface {
	// Replicas returns that number, or 0 for every node. It must not wait.
	Replicas() int
	// SetReplicas takes a client's argument. It returns a RefusedError if nothing has changed.
	SetReplicas(count string) error
}

// placement returns the commands that need Config.Placer.
func (c *cluster) placement() []core.Spec {
	if c.Placer == nil {
		return nil
	}
	return []core.Spec{{
		Name: "cluster|replication-factor", Arity: -2, Flags: hidden | core.NoScript, SinceFeature: features.V2, Traits: trait.NeedsQuorum, Since: "coordd", Syntax: "[count | ALL]",
		Summary: "Sets or returns the number of nodes that hold each group; 0 means all. Replicas move in the background.", Conn: c.replicationFactor,
	}}
}

func (c *cluster) replicationFactor(_ *core.Client, args []string) resp.Reply {
	switch {
	case len(args) == 2:
		return resp.Int(int64(c.Placer.Replicas()))
	case len(args) > 3:
		return resp.Error("ERR wrong number of arguments for 'cluster|replication-factor' command")
	}
	if err := c.Placer.SetReplicas(args[2]); err != nil {
		return changeFailed(err)
	}
	return resp.OK
}

// fullyReplicated reports whether every node is meant to hold every group.
func (c *cluster) fullyReplicated() bool { return c.Placer == nil || c.Placer.Replicas() == 0 }
