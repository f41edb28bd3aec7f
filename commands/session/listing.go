package session

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
)

// isListing reports whether a command finds its keys as it runs, and so needs the user's
// rules to filter them.
func isListing(spec *commands.Spec) bool {
	return spec.Name == "lockscan" || spec.Name == "poolscan" || spec.Name == "queuescan" || spec.Name == "lease|list"
}

// listingWalk runs a listing over all groups, one after another. It ignores the
// connection's scope, because Cluster clients do not send these commands to every master.
//
// From its lowest bits up, the client's cursor holds the group's own cursor, the group, and
// the epoch of the slot map. A listing starts again after a move, so that it misses nothing.
type listingWalk struct {
	spec *commands.Spec
	args []string
}

const (
	listingEpochUnit = shortEnd * ring.MaxGroups
	listingEpochs    = scanEnd / listingEpochUnit
)

// gather reads at most one page of each group, and stops at the first result.
func (w *listingWalk) gather(s *Session, r *run) resp.Reply {
	at := 1 + strings.Count(w.spec.Name, "|") // the cursor follows the name
	cursor, err := strconv.ParseUint(w.args[at], 10, 64)
	if err != nil {
		return errInvalidCursor
	}
	var wait moveWait
	for args := slices.Clone(w.args); cursor < scanEnd; {
		start := s.layout.Epoch % listingEpochs * listingEpochUnit
		group := int(cursor / shortEnd % ring.MaxGroups)
		if cursor-cursor%listingEpochUnit != start || !s.layout.active.Has(group) {
			group, cursor = s.layout.first, 0
		}
		args[at] = strconv.FormatUint(cursor%shortEnd, 10)
		spec, wrapped := s.asUser(s.client.Judge(), w.spec, args, true)
		covered, page := s.lookAtSlots(r, group, spec, wrapped)
		if s.layout.owned[group].Minus(covered).Len() > 0 {
			if err := s.awaitMove(&wait); err != nil {
				return resp.Error(s.failure(err, false))
			}
			r.nextRound()
			continue
		}
		if page.IsError() {
			return page
		}
		found := page.Elems[1].Elems
		next, _ := strconv.ParseUint(page.Elems[0].Str, 10, 64)
		if next == 0 {
			if group = lowest(s.layout.active & (commands.AllGroups << (group + 1))); group >= s.layout.Groups {
				return scanReply(0, found)
			}
		}
		if cursor = start + uint64(group)*shortEnd + next; next != 0 || len(found) > 0 {
			return scanReply(cursor, found)
		}
	}
	return scanReply(0, nil)
}
