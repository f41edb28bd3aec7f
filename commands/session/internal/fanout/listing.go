package fanout

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/session/internal/routing"
	"coordd/resp"
	"coordd/ring"
)

const (
	listingEpochUnit = shortEnd * ring.MaxGroups
	listingEpochs    = scanEnd / listingEpochUnit
)

// List runs a listing over all groups, one after another. It reads at most one page of each,
// and stops at the first result. asUser adds the user's ACL rules to a call. List ignores the
// connection's scope, because Cluster clients do not send these commands to every master.
//
// From its lowest bits up, the client's cursor holds the group's own cursor, the group, and
// the epoch of the slot map. A listing starts again after a move, so that it misses nothing.
func (p *Planner) List(run Run, spec *commands.Spec, args []string, asUser func([]string) (*commands.Spec, []string)) resp.Reply {
	at := 1 + strings.Count(spec.Name, "|") // the cursor follows the name
	cursor, err := strconv.ParseUint(args[at], 10, 64)
	if err != nil {
		return errInvalidCursor
	}
	var wait routing.MoveWait
	for args := slices.Clone(args); cursor < scanEnd; {
		start := p.Epoch % listingEpochs * listingEpochUnit
		group := int(cursor / shortEnd % ring.MaxGroups)
		if cursor-cursor%listingEpochUnit != start || !p.Active.Has(group) {
			group, cursor = p.First, 0
		}
		args[at] = strconv.FormatUint(cursor%shortEnd, 10)
		c := command{Planner: p, run: run}
		c.spec, c.args = asUser(args)
		covered, page := c.readSlots(group)
		if p.Owned[group].Minus(covered).Len() > 0 {
			if err := p.AwaitMove(&wait); err != nil {
				return p.Failures.Reply(err, false)
			}
			run.NextRound()
			continue
		}
		if page.IsError() {
			return page
		}
		found := page.Elems[1].Elems
		next, _ := strconv.ParseUint(page.Elems[0].Str, 10, 64)
		if next == 0 {
			if group = routing.Lowest(p.Active & (commands.AllGroups << (group + 1))); group >= p.Groups {
				return scanReply(0, found)
			}
		}
		if cursor = start + uint64(group)*shortEnd + next; next != 0 || len(found) > 0 {
			return scanReply(cursor, found)
		}
	}
	return scanReply(0, nil)
}
