// Package listing holds what the cursor commands for locks, pools and queues share.
package listing

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Flags are the flags of the cursor commands for locks, pools and queues.
const Flags = core.Read | core.NonDeterministic | core.NoScript

// maxCount caps COUNT, and so the work of one call.
const maxCount = 10_000

// Parse reads "cursor [MATCH pattern] [COUNT count]" from args[1] on.
func Parse(args []string) (handler.ScanOptions, resp.Reply) {
	o, refusal := handler.ParseScan(args)
	if o.HasType {
		return o, errs.Syntax
	}
	o.Count = min(o.Count, maxCount)
	return o, refusal
}

// CutOption removes an option of feature version 4 from the arguments of Parse. The option, which is
// nil if it is absent, has size arguments including its name.
func CutOption(tx *store.Tx, args []string, name string, size int) (rest, option []string) {
	for i := 2; i+size <= len(args) && tx.FeatureVersion() >= features.V4; i += 2 {
		if strings.EqualFold(args[i], name) {
			return slices.Concat(args[:i], args[i+size:]), args[i : i+size]
		}
	}
	return args, nil
}

// CutFull removes the option FULL, of feature version 7, from the arguments of Parse.
func CutFull(tx *store.Tx, args []string) (rest []string, full bool) {
	if tx.FeatureVersion() < features.V7 {
		return args, false
	}
	rest, option := CutOption(tx, args, "full", 1)
	return rest, option != nil
}

// Age returns the ms since a Unix time in ms, or -1 if that is 0, which means unknown.
func Age(tx *store.Tx, time int64) int64 {
	if time == 0 {
		return -1
	}
	return max(0, tx.Now()-time)
}

// Keys is a cursor command that describes keys. Unlike SCAN it reveals their contents,
// so it omits those that the user may not read.
type Keys struct {
	// Command is the name in the command table.
	Command string
	// Names visits one page of candidates and returns the next cursor.
	Names func(tx *store.Tx, o handler.ScanOptions, visit func(name string)) uint64
	// Describe returns the field names and values of a candidate, or nil to omit it.
	Describe func(tx *store.Tx, name string) []resp.Reply
}

// Run is the command's handler.
func (l Keys) Run(tx *store.Tx, args []string) resp.Reply {
	o, refusal := Parse(args)
	if refusal.IsError() {
		return refusal
	}
	pattern := glob.NewMatcher(tx, o.Pattern)
	var names []string // described after the scan, because a lookup in a log entry may expire keys
	next := l.Names(tx, o, func(name string) {
		if pattern.Fits(name) {
			names = append(names, name)
		}
	})
	user, restricted := tx.Caller().(core.Judge)
	asRead := &core.Spec{Name: l.Command, Flags: core.Read, Keys: core.OneKey}
	found := handler.NewValues(tx, 0)
	for _, name := range names {
		if restricted {
			if _, ok := user.Judge(asRead, []string{l.Command, name}); !ok {
				continue
			}
		}
		if fields := l.Describe(tx, name); fields != nil {
			found.Add(resp.Map(append([]resp.Reply{resp.Bulk("name"), resp.Bulk(name)}, fields...)...))
		}
	}
	return pattern.Reply(handler.ScanReply(next, found.Reply().Elems))
}

// KeysOfType returns a Keys.Names that scans the keyspace.
func KeysOfType(types ...store.Type) func(*store.Tx, handler.ScanOptions, func(string)) uint64 {
	return func(tx *store.Tx, o handler.ScanOptions, visit func(string)) uint64 {
		return handler.ScanPage(tx, o, tx.Scan, func(key string, t store.Type) {
			if slices.Contains(types, t) {
				visit(key)
			}
		})
	}
}
