package session

import (
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/resp"
)

// isListing reports whether a command finds its keys as it runs, and so needs the user's
// rules to filter them.
func isListing(spec *commands.Spec) bool {
	return spec.Name == "lockscan" || spec.Name == "poolscan" || spec.Name == "queuescan"
}

// listingWalk runs a listing over all groups, one after another. The client's cursor is
// the group's own cursor times the number of groups, plus the group. It ignores the
// connection's scope, because Cluster clients do not send these commands to every master.
type listingWalk struct {
	spec *commands.Spec
	args []string
}

func (s *Session) listing(r *run, spec *commands.Spec, args []string) {
	r.walk(spec, args, commands.AllGroups, &listingWalk{spec, args})
}

// gather reads at most one page of each group, and stops at the first result.
func (w *listingWalk) gather(s *Session, r *run) resp.Reply {
	cursor, err := strconv.ParseUint(w.args[1], 10, 64)
	if err != nil {
		return resp.Error("ERR invalid cursor")
	}
	groups, args := uint64(len(s.cfg.Groups)), slices.Clone(w.args)
	for {
		group := cursor % groups
		if text := s.failure(r.shares[group].err, false); text != "" {
			return resp.Error(text)
		}
		args[1] = strconv.FormatUint(cursor/groups, 10)
		spec, wrapped := s.asUser(s.client.Judge(), w.spec, args, true)
		page := s.look(r, int(group), spec, wrapped)
		if page.IsError() {
			return page
		}
		next, _ := strconv.ParseUint(page.Elems[0].Str, 10, 64)
		if cursor = next*groups + group; next == 0 {
			cursor = (group + 1) % groups
		}
		if found := page.Elems[1]; next != 0 || cursor == 0 || len(found.Elems) > 0 {
			return resp.Array(resp.Bulk(strconv.FormatUint(cursor, 10)), found)
		}
	}
}
