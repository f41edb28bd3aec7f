package cluster

import (
	"errors"
	"strings"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Maintainer carries out CLUSTER DRAIN, UNDRAIN and REMOVE. Its methods may wait. They
// return ErrUnknownNode or a RefusedError if nothing has changed.
type Maintainer interface {
	// Find returns the ID of the node with that ID, ID prefix or address.
	Find(name string) (id string, err error)
	Drain(id string) error
	Undrain(id string) error
	// Remove also accepts this node, which must keep running until caller has the reply.
	Remove(caller *core.Client, id string) error
}

// maintenance returns the commands that need Config.Maintainer.
func (c *cluster) maintenance() []core.Spec {
	m := c.Maintainer
	if m == nil {
		return nil
	}
	row := func(name, summary string, act func(*core.Client, string) error) core.Spec {
		return core.Spec{
			Name: "cluster|" + name, Arity: 3, Flags: hidden | core.NoScript, SinceFeature: features.V2, Traits: trait.NeedsQuorum, Since: "coordd", Syntax: "node", Summary: summary,
			Conn: func(client *core.Client, args []string) resp.Reply { return c.maintain(client, args[2], act) },
		}
	}
	return []core.Spec{
		row("drain", "Moves all leadership off a node, given by id, id prefix or address, and returns its id.",
			func(_ *core.Client, id string) error { return m.Drain(id) }),
		row("undrain", "Lets a drained node lead again, and returns its id.",
			func(_ *core.Client, id string) error { return m.Undrain(id) }),
		row("remove", "Removes a node permanently, which may be this one, and returns its id.", m.Remove),
	}
}

func (c *cluster) maintain(client *core.Client, name string, act func(*core.Client, string) error) resp.Reply {
	id, err := c.Maintainer.Find(strings.Clone(name))
	if err == nil {
		err = act(client, id)
	}
	switch {
	case err == nil:
		return resp.Bulk(id)
	case errors.Is(err, ErrUnknownNode):
		return errUnknownNode(name)
	}
	return changeFailed(err)
}

func changeFailed(err error) resp.Reply {
	if errors.As(err, &RefusedError{}) {
		return resp.Error("ERR " + resputil.OneLine(err.Error()))
	}
	return resp.Error("ERR the change is not confirmed, and the command may be repeated: " + resputil.OneLine(err.Error()))
}
