package cluster

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/resputil"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/ring"
)

// Resharder carries out CLUSTER RESHARD. Its methods may wait, and their results are sent as JSON.
type Resharder interface {
	Plan(groups int) (any, error)
	Start(groups int) (any, error)
	Cancel() (any, error)
	Status() (any, error)
}

var reshardUsage = syntax.NewUsage("cluster|reshard", "<PLAN groups | START groups | CANCEL | STATUS>", nil)

// resharding returns the commands that need Config.Resharder.
func (c *cluster) resharding() []core.Spec {
	if c.Resharder == nil {
		return nil
	}
	return []core.Spec{{
		Name: "cluster|reshard", Arity: -3, Flags: hidden | core.NoScript, SinceFeature: features.V2, Traits: trait.NeedsQuorum, Since: "coordd", Syntax: reshardUsage.Syntax,
		Summary: "Previews, starts, cancels or reports a change of the number of groups, as JSON.", Conn: c.reshard,
	}}
}

func (c *cluster) reshard(_ *core.Client, args []string) resp.Reply {
	switch action := strings.ToLower(args[2]); {
	case action == "status" && len(args) == 3:
		return jsonReply(c.Resharder.Status())
	case action == "cancel" && len(args) == 3:
		return jsonReply(c.Resharder.Cancel())
	case action == "plan" && len(args) == 4:
		return withGroups(args[3], c.Resharder.Plan)
	case action == "start" && len(args) == 4:
		return withGroups(args[3], c.Resharder.Start)
	}
	return reshardUsage.SyntaxError(args)
}

func withGroups(arg string, act func(groups int) (any, error)) resp.Reply {
	groups, err := strconv.Atoi(arg)
	if err != nil || groups < 1 || groups > ring.MaxGroups {
		return resp.Error(fmt.Sprint("ERR the number of groups must be from 1 to ", ring.MaxGroups))
	}
	return jsonReply(act(groups))
}

func jsonReply(result any, err error) resp.Reply {
	var text []byte
	if err == nil {
		text, err = json.Marshal(result)
	}
	if err != nil {
		return resp.Error("ERR " + resputil.OneLine(err.Error()))
	}
	return resp.Verbatim(string(text))
}
