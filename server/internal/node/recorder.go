package node

import (
	"time"

	"coordd/commands"
	"coordd/commands/observe"
	"coordd/resp"
	"coordd/server/internal/shared"
)

// guardedRecorder shows no client the commands of others until the node has confirmed its users.
// MONITOR and SLOWLOG are the only commands that return data without reading a group.
type guardedRecorder struct {
	*observe.Recorder
	shared *shared.State
}

// Slow leaves out the commands that have failed to get that confirmation. SLOWLOG itself must not
// wait for it, because exporters send it during an outage.
func (r guardedRecorder) Slow(c *commands.Client, spec *commands.Spec, args []string, took time.Duration) {
	if r.shared.HasConfirmedUsers() {
		r.Recorder.Slow(c, spec, args, took)
	}
}

// Groups makes MONITOR wait.
func (r guardedRecorder) Groups() []commands.Group {
	groups := r.Recorder.Groups()
	for _, g := range groups {
		for i, spec := range g.Specs {
			if spec.Name != "monitor" {
				continue
			}
			g.Specs[i].Conn = func(c *commands.Client, args []string) resp.Reply {
				if !r.shared.HasConfirmedUsers() {
					if refusal := r.shared.Reauthorize(c, args); refusal.IsError() {
						return refusal
					}
				}
				return spec.Conn(c, args)
			}
		}
	}
	return groups
}
