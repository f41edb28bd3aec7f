package streams

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// The per-ID replies of XDELEX and XACKDEL.
const (
	entryMissing    = -1
	entryDeleted    = 1
	entryReferenced = 2
)

func parseRefPolicy(arg string) (policy store.RefPolicy, ok bool) {
	switch {
	case handler.IsKeyword(arg, "DELREF"):
		return store.DeleteRefs, true
	case handler.IsKeyword(arg, "ACKED"):
		return store.OnlyAcked, true
	}
	return store.KeepRefs, handler.IsKeyword(arg, "KEEPREF")
}

// countedIDs returns the IDs of "numids id ...", unparsed.
func countedIDs(args []string, badCount, tooFew resp.Reply) (ids []string, refusal resp.Reply) {
	n, ok := core.ParseInt(args[0])
	switch {
	case !ok || n < 1:
		return nil, badCount
	case n >= int64(len(args)):
		return nil, tooFew
	}
	return args[1 : 1+n], refusal
}

// deleteOptions are the options of XDELEX and XACKDEL.
type deleteOptions struct {
	policy store.RefPolicy
	ids    []string
}

func parseDeleteOptions(args []string) (o deleteOptions, refusal resp.Reply) {
	hasPolicy := false
	for i := 0; i < len(args); i++ {
		switch policy, isPolicy := parseRefPolicy(args[i]); {
		case isPolicy && !hasPolicy:
			o.policy, hasPolicy = policy, true
		case handler.IsKeyword(args[i], "IDS") && i+1 < len(args):
			if o.ids, refusal = countedIDs(args[i+1:], errIDCount, errIDsMatch); refusal.IsError() {
				return o, refusal
			}
			i += 1 + len(o.ids)
		default:
			return o, errs.Syntax
		}
	}
	if o.ids == nil {
		return o, errIDsMissing
	}
	return o, refusal
}

func xdelEx(tx *store.Tx, args []string) resp.Reply { return deleteEntries(tx, args[1], nil, args[2:]) }

func xackDel(tx *store.Tx, args []string) resp.Reply {
	return deleteEntries(tx, args[1], &args[2], args[3:])
}

// deleteEntries runs XDELEX, or XACKDEL if a group is given.
func deleteEntries(tx *store.Tx, key string, group *string, options []string) resp.Reply {
	s, err := tx.Stream(key)
	if err != nil {
		return errs.FromStore(err)
	}
	o, refusal := parseDeleteOptions(options)
	if refusal.IsError() {
		return refusal
	}
	results := slices.Repeat([]resp.Reply{resp.Int(entryMissing)}, len(o.ids))
	if s == nil || group != nil && s.Group(*group) == nil {
		return resp.Array(results...)
	}
	ids, refusal := parseIDs(o.ids)
	if refusal.IsError() {
		return refusal
	}
	s, _ = tx.MakeStream(key) // it is a stream
	before := s.Len()
	for i, id := range ids {
		switch {
		case group != nil && !s.OpenGroup(*group).Release(id):
		case !s.PrepareRemove(id, o.policy):
			results[i] = resp.Int(entryReferenced)
		case s.Remove(id) || group != nil: // XACKDEL also counts an entry deleted earlier
			results[i] = resp.Int(entryDeleted)
		}
	}
	if s.Len() < before {
		core.Notify(tx, core.StreamEvents, "xdel", key)
	}
	return resp.Array(results...)
}
