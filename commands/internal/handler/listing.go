package handler

import (
	"slices"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/glob"
	"coordd/resp"
	"coordd/store"
)

// ListingFlags are the flags of the cursor commands for locks, pools and queues.
const ListingFlags = core.Read | core.NonDeterministic | core.NoScript | core.SinceV2

// maxListingCount caps COUNT, and so the work of one call.
const maxListingCount = 10_000

// ParseListing reads "cursor [MATCH pattern] [COUNT count]" from args[1] on.
func ParseListing(args []string) (ScanOptions, resp.Reply) {
	o, refusal := ParseScan(args)
	if o.HasType {
		return o, errs.Syntax
	}
	o.Count = min(o.Count, maxListingCount)
	return o, refusal
}

// Listing is a cursor command that describes keys. Unlike SCAN it reveals their contents,
// so it omits those that the user may not read.
type Listing struct {
	// Command is the name in the command table.
	Command string
	// Names visits one page of candidates and returns the next cursor.
	Names func(tx *store.Tx, o ScanOptions, visit func(name string)) uint64
	// Describe returns the field names and values of a candidate, or nil to omit it.
	Describe func(tx *store.Tx, name string) []resp.Reply
}

// Run is the command's handler.
func (l Listing) Run(tx *store.Tx, args []string) resp.Reply {
	o, refusal := ParseListing(args)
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
	var found []resp.Reply
	for _, name := range names {
		if restricted {
			if _, ok := user.Judge(asRead, []string{l.Command, name}); !ok {
				continue
			}
		}
		if fields := l.Describe(tx, name); fields != nil {
			found = append(found, resp.Map(append([]resp.Reply{resp.Bulk("name"), resp.Bulk(name)}, fields...)...))
		}
	}
	return pattern.Reply(ScanReply(next, found))
}

// KeysOfType returns a Listing.Names that scans the keyspace.
func KeysOfType(types ...store.Type) func(*store.Tx, ScanOptions, func(string)) uint64 {
	return func(tx *store.Tx, o ScanOptions, visit func(string)) uint64 {
		return ScanPage(tx, o, tx.Scan, func(key string, t store.Type) {
			if slices.Contains(types, t) {
				visit(key)
			}
		})
	}
}
