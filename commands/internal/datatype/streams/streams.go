package streams

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// Group holds the stream commands.
//
// The handlers of XREAD and XREADGROUP validate BLOCK but never wait; they reply
// NullArray if there is no data. A caller that retries must first replace XREAD's
// "$" with the stream's last ID ("0-0" if there is no stream), or it would never see
// an entry. XREADGROUP's ">" stays as it is. Any other XREADGROUP ID reads pending
// entries and never blocks.
var Group = core.Group{Name: "stream", Specs: []core.Spec{
	{
		Name: "xack", Arity: -4, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "5.0.0", Data: xack,
		Syntax:  "key group id [id ...]",
		Summary: "Acknowledges entries delivered to a consumer group.",
	},
	{
		Name: "xackdel", Arity: -6, Flags: core.Write | core.Fast, SinceFeature: features.V2, Unbounded: core.Always, Keys: core.OneKey, KeyMode: "RW update delete", Since: "8.2.0", Data: xackDel,
		Syntax:  "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
		Summary: "Acknowledges entries and removes them from the stream.",
	},
	{
		Name: "xadd", Arity: -5, Flags: core.Write | core.DenyOOM | core.Fast | core.NonDeterministic, Unbounded: core.HasOption(2, "DELREF", "ACKED"), Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "5.0.0", Data: xadd,
		Syntax:  "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO producer-id | IDMP producer-id idempotent-id] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
		Summary: "Adds an entry to a stream, creating it if needed.",
	},
	{
		Name: "xautoclaim", Arity: -6, Flags: core.Write | core.Fast | core.NonDeterministic, Unbounded: core.Always, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "6.2.0", Data: xautoClaim,
		Syntax:  "key group consumer min-idle-time start [COUNT count] [JUSTID]",
		Summary: "Scans for idle pending entries and transfers them to a consumer.",
	},
	{
		Name: "xcfgset", Arity: -2, Flags: core.Write | core.Fast, SinceFeature: features.V3, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "8.6.0", Data: xcfgSet,
		Syntax:  "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
		Summary: "Sets how long a stream remembers the messages of idempotent producers.",
	},
	{
		Name: "xclaim", Arity: -6, Flags: core.Write | core.Fast | core.NonDeterministic, Unbounded: core.Always, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "5.0.0", Data: xclaim,
		Syntax:  "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
		Summary: "Transfers the given pending entries to a consumer.",
	},
	{
		Name: "xdel", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "5.0.0", Data: xdel,
		Syntax:  "key id [id ...]",
		Summary: "Removes entries from a stream.",
	},
	{
		Name: "xdelex", Arity: -5, Flags: core.Write | core.Fast, SinceFeature: features.V2, Unbounded: core.Always, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "8.2.0", Data: xdelEx,
		Syntax:  "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
		Summary: "Removes entries, with a policy for the groups that refer to them.",
	},
	{
		Name: "xgroup", Arity: -2, Since: "5.0.0",
		Summary: "Manages consumer groups.",
	},
	{
		Name: "xgroup|create", Arity: -5, Flags: core.Write | core.DenyOOM, Keys: core.SecondKey, KeyMode: core.KeyInsert, Since: "5.0.0", Data: xgroupCreate,
		Syntax:  "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
		Summary: "Creates a consumer group.",
	},
	{
		Name: "xgroup|createconsumer", Arity: 5, Flags: core.Write | core.DenyOOM, Keys: core.SecondKey, KeyMode: core.KeyInsert, Since: "6.2.0", Data: xgroupCreateConsumer,
		Syntax:  "key group consumer",
		Summary: "Creates a consumer in a group.",
	},
	{
		Name: "xgroup|delconsumer", Arity: 5, Flags: core.Write, Keys: core.SecondKey, KeyMode: core.KeyDelete, Since: "5.0.0", Data: xgroupDelConsumer,
		Syntax:  "key group consumer",
		Summary: "Removes a consumer and its pending entries.",
	},
	{
		Name: "xgroup|destroy", Arity: 4, Flags: core.Write, Keys: core.SecondKey, KeyMode: core.KeyDelete, Since: "5.0.0", Data: xgroupDestroy,
		Syntax:  "key group",
		Summary: "Removes a group.",
	},
	{
		Name: "xgroup|help", Arity: 2, Flags: core.Read | core.Loading | core.Stale, Since: "5.0.0", Data: xgroupHelp,
		Summary: "Lists the subcommands.",
	},
	{
		Name: "xgroup|setid", Arity: -5, Flags: core.Write, Keys: core.SecondKey, KeyMode: core.KeyUpdate, Since: "5.0.0", Data: xgroupSetID,
		Syntax:  "key group <id | $> [ENTRIESREAD entries-read]",
		Summary: "Sets a group's last delivered ID.",
	},
	{
		Name: "xinfo", Arity: -2, Traits: trait.InspectsKey, Since: "5.0.0",
		Summary: "Inspects streams and consumer groups.",
	},
	{
		Name: "xinfo|consumers", Arity: 4, Flags: core.Read | core.NonDeterministic, Keys: core.SecondKey, Since: "5.0.0", Data: xinfoConsumers,
		Syntax:  "key group",
		Summary: "Lists the consumers of a group.",
	},
	{
		Name: "xinfo|groups", Arity: 3, Flags: core.Read, Keys: core.SecondKey, Since: "5.0.0", Data: xinfoGroups,
		Syntax:  "key",
		Summary: "Lists the groups of a stream.",
	},
	{
		Name: "xinfo|help", Arity: 2, Flags: core.Read | core.Loading | core.Stale, Since: "5.0.0", Data: xinfoHelp,
		Summary: "Lists the subcommands.",
	},
	{
		Name: "xinfo|stream", Arity: -3, Flags: core.Read, Traits: trait.Streaming, Keys: core.SecondKey, Since: "5.0.0", Data: xinfoStream,
		Syntax:  "key [FULL [COUNT count]]",
		Summary: "Describes a stream.",
	},
	{
		Name: "xlen", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "5.0.0", Data: handler.WithValue((*store.Tx).Stream, xlen),
		Syntax:  "key",
		Summary: "Returns the number of entries of a stream.",
	},
	{
		Name: "xnack", Arity: -7, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "8.8.0", Data: xnack,
		Syntax:  "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
		Summary: "Releases pending entries, so that any consumer can claim them at once.",
	},
	{
		Name: "xpending", Arity: -3, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming, Keys: core.OneKey, Since: "5.0.0", Data: xpending,
		Syntax:  "key group [[IDLE min-idle-time] start end count [consumer]]",
		Summary: "Lists or summarizes a group's pending entries.",
	},
	{
		Name: "xrange", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "5.0.0", Data: xrange,
		Syntax:  "key start end [COUNT count]",
		Summary: "Returns the entries in a range of IDs.",
	},
	{
		Name: "xread", Arity: -4, Flags: core.Read | core.Blocking | core.Movable, Traits: trait.Streaming | trait.AwaitsData | trait.ReadsStreams, Keys: core.Keys{Find: xreadKeys}, Since: "5.0.0", Data: xread,
		KeyLayout: []core.KeySpec{{Flags: core.KeyRead, Index: 1, Keyword: "STREAMS", Last: -1, Step: 1, Limit: 2}},
		Syntax:    "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
		Summary:   "Reads the entries after the given IDs from streams; can block.",
	},
	{
		Name: "xreadgroup", Arity: -7, Flags: core.Write | core.Blocking | core.Movable, Traits: trait.Streaming | trait.Delivers | trait.AwaitsData | trait.ReadsStreams, Keys: core.Keys{Find: xreadKeys}, Since: "5.0.0", Data: xreadGroup,
		KeyLayout: []core.KeySpec{{Flags: core.KeyRead, Index: 4, Keyword: "STREAMS", Last: -1, Step: 1, Limit: 2}},
		Syntax:    "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]",
		Summary:   "Reads new or pending entries as a consumer in a group; can block.",
	},
	{
		Name: "xrevrange", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "5.0.0", Data: xrevRange,
		Syntax:  "key end start [COUNT count]",
		Summary: "Returns the entries in a range of IDs, in reverse order.",
	},
	{
		Name: "xsetid", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "5.0.0", Data: xsetID,
		Syntax:  "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
		Summary: "Sets the last ID of a stream.",
	},
	{
		Name: "xtrim", Arity: -4, Flags: core.Write | core.NonDeterministic, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "5.0.0", Data: xtrim,
		Syntax:  "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
		Summary: "Removes the oldest entries of a stream.",
	},
	{
		Name: logcmd.StreamLimits, Arity: 5, Flags: core.Write | core.Internal, SinceFeature: features.V3, Since: "coordd", Data: setLimits,
		Summary: "Sets a group's limits for stream nodes and idempotent producers.",
	},
}}

func xlen(s *store.Stream, _ []string) resp.Reply {
	return resp.Int(int64(s.Len()))
}

// entryReply formats an entry as its ID followed by its fields and values.
func entryReply(id stream.ID, fields []string) resp.Reply {
	return resp.Array(idReply(id), resp.Array(resputil.Bulks(fields)...))
}

// entryAt is the entry of an id, which must be there.
func entryAt(s *store.Stream, id stream.ID) (reply resp.Reply) {
	s.Range(id, id, func(id stream.ID, fields []string) bool {
		reply = entryReply(id, fields)
		return false
	})
	return reply
}

// entryCollector gathers entries until there are count of them; 0 is no limit.
type entryCollector struct {
	count int64
	taken resp.Builder
}

func newCollector(tx *store.Tx, count int64) entryCollector {
	const likely = 100 // entries that a larger COUNT makes room for
	return entryCollector{count, handler.NewReply(tx, resp.ArrayKind, int(min(count, likely)))}
}

func (t *entryCollector) take(id stream.ID, fields []string) bool {
	var text [maxIDBytes]byte
	t.taken.AddEntry(appendID(text[:0], id), fields)
	return t.wantsMore()
}

func (t *entryCollector) wantsMore() bool { return t.count == 0 || int64(t.taken.Len()) < t.count }

func xrange(tx *store.Tx, args []string) resp.Reply {
	return streamRange(tx, args, args[2], args[3], (*store.Stream).Range)
}

func xrevRange(tx *store.Tx, args []string) resp.Reply {
	return streamRange(tx, args, args[3], args[2], (*store.Stream).RangeBack)
}

func streamRange(tx *store.Tx, args []string, start, stop string,
	visit func(s *store.Stream, from, to stream.ID, f func(stream.ID, []string) bool)) resp.Reply {
	from, refusal := parseStart(start)
	if refusal.IsError() {
		return refusal
	}
	to, refusal := parseStop(stop)
	if refusal.IsError() {
		return refusal
	}
	count, none := int64(0), false
	for i := 4; i < len(args); i += 2 {
		if !handler.IsKeyword(args[i], "COUNT") || i+1 == len(args) {
			return errs.Syntax
		}
		n, ok := core.ParseInt(args[i+1])
		if !ok {
			return errs.NotInteger
		}
		count, none = max(n, 0), n <= 0
	}
	s, err := tx.Stream(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case s == nil:
		return resp.Array()
	case none:
		return resp.NullArray
	}
	t := newCollector(tx, count)
	visit(s, from, to, t.take)
	return t.taken.Reply()
}
