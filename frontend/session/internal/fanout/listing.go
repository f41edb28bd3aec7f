package fanout

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/session/internal/routing"
	"coordd/resp"
	"coordd/ring"
)

const (
	listingEpochUnit = shortEnd * ring.MaxGroups
	listingEpochs    = scanEnd / listingEpochUnit
)

// list runs a listing over all groups, one after another. It reads at most one page of each,
// and stops at the first result. It ignores the
// connection's scope, because Cluster clients do not send these commands to every master.
//
// From its lowest bits up, the client's cursor holds the group's own cursor, the group, and
// the epoch of the slot map. A listing starts again after a move, so that it misses nothing.
func (c command) list() resp.Reply {
	spec, args := c.spec, slices.Clone(c.args)
	at := 1 + strings.Count(spec.Name, "|") // the cursor follows the name
	cursor, err := strconv.ParseUint(args[at], 10, 64)
	if err != nil {
		return errInvalidCursor
	}
	for cursor < scanEnd {
		start := c.Epoch % listingEpochs * listingEpochUnit
		group := int(cursor / shortEnd % ring.MaxGroups)
		if cursor-cursor%listingEpochUnit != start || !c.Active.Has(group) {
			group, cursor = c.First, 0
		}
		args[at] = strconv.FormatUint(cursor%shortEnd, 10)
		c.spec, c.args = c.AsUser(spec, args)
		covered, page := c.readSlots(group)
		if c.Owned[group].Minus(covered).Len() > 0 {
			if err := c.Await(group, commands.WrongGroup()); err != nil {
				return c.Failures.Reply(err, false)
			}
			continue
		}
		if page.IsError() {
			return page
		}
		found := page.Elems[1].Elems
		next, _ := strconv.ParseUint(page.Elems[0].Str, 10, 64)
		if next == 0 {
			if group = routing.Lowest(c.Active & (core.AllGroups << (group + 1))); group >= c.Groups {
				return scanReply(0, found)
			}
		}
		if cursor = start + uint64(group)*shortEnd + next; next != 0 || len(found) > 0 {
			return scanReply(cursor, found)
		}
	}
	return scanReply(0, nil)
}
