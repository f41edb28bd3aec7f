package dashboard

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"coordd/commands/glob"
	"coordd/internal/resputil"
	"coordd/resp"
)

// maxMatchSteps bounds the work of matching a pattern against one lease.
const maxMatchSteps = 100_000

// leases pages through LEASE LIST, which cannot filter by itself.
func leases(r request) (any, error) {
	found, cursor, err := r.collectWith("id", r.FormValue("id"), func(cursor, match, count string) (resp.Reply, error) {
		reply, err := r.do("LEASE", "LIST", cursor, "COUNT", count)
		if err != nil {
			return reply, err
		}
		reply.Elems[1].Elems = slices.DeleteFunc(reply.Elems[1].Elems, func(lease resp.Reply) bool {
			steps := maxMatchSteps
			return !glob.MatchWithin(match, resputil.Field(lease, "name").Str, &steps) && !glob.MatchWithin(match, resputil.Field(lease, "id").Str, &steps)
		})
		return reply, nil
	})
	p := page{[]any{}, cursor}
	for _, lease := range found {
		id, item := resputil.Field(lease, "id").Str, toObject(lease)
		item["id"], item["name"] = id, display(cmp.Or(resputil.Field(lease, "name").Str, id))
		p.Items = append(p.Items, item)
	}
	return p, err
}

// leaseAttachments pages through the attachments that LEASE INFO lists.
func leaseAttachments(r request) (any, error) {
	id := r.FormValue("id")
	if id == "" {
		return nil, errors.New("ERR id must be a lease ID")
	}
	from, to, err := r.window()
	if err != nil {
		return nil, err
	}
	info, err := r.do("LEASE", "INFO", id)
	if err != nil {
		return nil, err
	}
	attached := resputil.Field(info, "attached").Elems
	result := partialPage{page: page{[]any{}, offsetCursor(to, len(attached))}}
	if total := resputil.Field(info, "attachments").Int; total > int64(len(attached)) {
		result.Notice = fmt.Sprintf("Only %d of %d attachments are listed.", len(attached), total)
	}
	for _, a := range attached[min(from, len(attached)):min(to, len(attached))] {
		item := map[string]any{"kind": toJSON(a.Elems[0]), "db": toJSON(a.Elems[1]), "key": toJSON(a.Elems[2])}
		if name := a.Elems[3]; name.Kind != resp.NullKind {
			item["name"] = toJSON(name)
		}
		result.Items = append(result.Items, item)
	}
	return result, nil
}
