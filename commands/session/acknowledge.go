package session

import (
	"strings"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/internal/slots"
	"coordd/resp"
)

// isAcknowledgement recognizes "ONCE session n n PERSIST session", with which a client drops its
// records in all groups. It acknowledges itself, so it never runs and needs no permission.
// Release 0.3.0 gives it the same meaning in one group.
func isAcknowledgement(request []string) bool {
	head, args := commands.CutOnce(request)
	return head != nil && head[1] == head[2] && len(args) == 2 && args[1] == head[0] && strings.EqualFold(args[0], "persist")
}

// acknowledgement returns nil for a request that takes the usual path, if only to be refused.
func (a *admission) acknowledgement(spec *commands.Spec, request []string) *onceRequest {
	if spec == nil || !isAcknowledgement(request) || a.state.Subscribed() {
		return nil
	}
	head, args := commands.CutOnce(request)
	o, _ := a.admitOnce(head, spec, args, a.authenticated(spec, args))
	return o
}

// acknowledge adds o to a run that has only acknowledgements. A group that misses it because its slots are
// moving keeps the records until they expire.
func (o onceRequest) acknowledge(r *run, table *commands.Table, owned []slots.Set) {
	spec, args := refusalCommand(table, commands.StaleOnce)
	r.count(spec, args)
	for group := range owned {
		for o.Slot = range owned[group].Ranges() {
			r.once = new(o)
			r.Add(group, spec, args)
			break // any of its slots will do
		}
	}
	r.put(step{many: fanout.GatherFunc(func() resp.Reply { return resp.Error(commands.StaleOnce) })})
}
