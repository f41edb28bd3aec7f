package streams

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// streamOf is a stream that must be there.
func streamOf(tx *store.Tx, key string) (s *store.Stream, refusal resp.Reply) {
	s, err := tx.Stream(key)
	switch {
	case err != nil:
		return nil, errs.FromStore(err)
	case s == nil:
		return nil, errs.NoSuchKey
	}
	return s, resp.Reply{}
}

// xinfoConsumers takes care of consumers that come from a dump, made where the
// clock was ahead.
func xinfoConsumers(tx *store.Tx, args []string) resp.Reply {
	s, refusal := streamOf(tx, args[2])
	if refusal.IsError() {
		return refusal
	}
	g := s.Group(args[3])
	if g == nil {
		return errNoGroupOfKey(args[2], args[3])
	}
	rows := handler.NewReply(tx, resp.ArrayKind, 0)
	g.EachConsumer(func(c *stream.Consumer) {
		inactive := int64(stream.Unknown)
		if c.Active() != stream.Unknown {
			inactive = tx.Now() - c.Active()
		}
		rows.Add(resp.Map(
			resp.Bulk("name"), resp.Bulk(c.Name()),
			resp.Bulk("pending"), resp.Int(int64(c.Pending())),
			resp.Bulk("idle"), resp.Int(max(tx.Now()-c.Seen(), 0)),
			resp.Bulk("inactive"), resp.Int(inactive)))
	})
	return rows.Reply()
}

func xinfoGroups(tx *store.Tx, args []string) resp.Reply {
	s, refusal := streamOf(tx, args[2])
	if refusal.IsError() {
		return refusal
	}
	rows := handler.NewReply(tx, resp.ArrayKind, 0)
	s.EachGroup(func(g *stream.Group) {
		rows.Add(resp.Map(
			resp.Bulk("name"), resp.Bulk(g.Name()),
			resp.Bulk("consumers"), resp.Int(int64(g.Consumers())),
			resp.Bulk("pending"), resp.Int(int64(g.Pending())),
			resp.Bulk("last-delivered-id"), idReply(g.Last()),
			resp.Bulk("entries-read"), readReply(g),
			resp.Bulk("lag"), lagReply(s, g)))
	})
	return rows.Reply()
}

func readReply(g *stream.Group) resp.Reply {
	if g.Read() == stream.Unknown {
		return resp.Null
	}
	return resp.Int(g.Read())
}

func lagReply(s *store.Stream, g *stream.Group) resp.Reply {
	lag, known := lagOf(s, g)
	if !known {
		return resp.Null
	}
	return resp.Int(lag)
}

// xinfoStream without FULL returns the first and the last entry; with it the first
// entries, and everything about the groups.
func xinfoStream(tx *store.Tx, args []string) resp.Reply {
	s, refusal := streamOf(tx, args[2])
	if refusal.IsError() {
		return refusal
	}
	full, count, refusal := parseInfoStream(args)
	if refusal.IsError() {
		return refusal
	}
	var keys, nodes int
	tx.UsingDerived(func() {
		stored, _ := tx.Stream(args[2])
		keys, nodes = stored.RadixTree()
	})
	tx.Account().Spend(keys + nodes)
	info := []resp.Reply{
		resp.Bulk("length"), resp.Int(int64(s.Len())),
		resp.Bulk("radix-tree-keys"), resp.Int(int64(keys)),
		resp.Bulk("radix-tree-nodes"), resp.Int(int64(nodes)),
		resp.Bulk("last-generated-id"), idReply(s.Last()),
		resp.Bulk("max-deleted-entry-id"), idReply(s.Deleted()),
		resp.Bulk("entries-added"), resp.Int(s.Added()),
		resp.Bulk("recorded-first-entry-id"), idReply(s.First()),
	}
	info = append(info, idempotencyInfo(tx, s)...)
	if full {
		return resp.Map(append(info, fullInfo(tx, s, count)...)...)
	}
	first, last := resp.Null, resp.Null
	if s.Len() > 0 {
		first, last = entryAt(s, s.First()), entryAt(s, s.Top())
	}
	return resp.Map(append(info,
		resp.Bulk("groups"), resp.Int(int64(s.Groups())),
		resp.Bulk("first-entry"), first,
		resp.Bulk("last-entry"), last)...)
}

// parseInfoStream reads [FULL [COUNT count]]; a count of 0 is everything.
func parseInfoStream(args []string) (full bool, count int64, refusal resp.Reply) {
	const usual = 10
	switch options := args[3:]; {
	case len(options) == 0:
		return false, 0, resp.Reply{}
	case !handler.IsKeyword(options[0], "FULL") || len(options) == 2 || len(options) > 3 || len(options) == 3 && !handler.IsKeyword(options[1], "COUNT"):
		return false, 0, errSubcommandSyntax(args[0], args[1])
	case len(options) == 1:
		return true, usual, resp.Reply{}
	default:
		n, ok := core.ParseInt(options[2])
		if !ok {
			return false, 0, errs.NotInteger
		}
		if n < 0 {
			n = usual
		}
		return true, n, resp.Reply{}
	}
}

func fullInfo(tx *store.Tx, s *store.Stream, count int64) []resp.Reply {
	t := newCollector(tx, count)
	s.Range(stream.ID{}, stream.MaxID, t.take)
	groups := handler.NewReply(tx, resp.ArrayKind, 0)
	s.EachGroup(func(g *stream.Group) {
		pending := handler.NewReply(tx, resp.ArrayKind, 0)
		consumers := handler.NewReply(tx, resp.ArrayKind, 0)
		g.EachPending(stream.ID{}, stream.MaxID, func(p stream.Pending) bool {
			pending.Add(resp.Array(idReply(p.ID), resp.Bulk(p.Consumer), resp.Int(p.At), resp.Int(p.Deliveries)))
			return count == 0 || int64(pending.Len()) < count
		})
		g.EachConsumer(func(c *stream.Consumer) { consumers.Add(consumerInfo(tx, g, c, count)) })
		groups.Add(resp.Map(
			resp.Bulk("name"), resp.Bulk(g.Name()),
			resp.Bulk("last-delivered-id"), idReply(g.Last()),
			resp.Bulk("entries-read"), readReply(g),
			resp.Bulk("lag"), lagReply(s, g),
			resp.Bulk("pel-count"), resp.Int(int64(g.Pending())),
			resp.Bulk("pending"), pending.Reply(),
			resp.Bulk("consumers"), consumers.Reply()))
	})
	return []resp.Reply{resp.Bulk("entries"), t.taken.Reply(), resp.Bulk("groups"), groups.Reply()}
}

func consumerInfo(tx *store.Tx, g *stream.Group, c *stream.Consumer, count int64) resp.Reply {
	pending := handler.NewReply(tx, resp.ArrayKind, 0)
	g.EachPendingOf(c, stream.ID{}, stream.MaxID, func(p stream.Pending) bool {
		pending.Add(resp.Array(idReply(p.ID), resp.Int(p.At), resp.Int(p.Deliveries)))
		return count == 0 || int64(pending.Len()) < count
	})
	return resp.Map(
		resp.Bulk("name"), resp.Bulk(c.Name()),
		resp.Bulk("seen-time"), resp.Int(c.Seen()),
		resp.Bulk("active-time"), resp.Int(c.Active()),
		resp.Bulk("pel-count"), resp.Int(int64(c.Pending())),
		resp.Bulk("pending"), pending.Reply())
}

func xinfoHelp(*store.Tx, []string) resp.Reply {
	return handler.HelpReply("XINFO",
		"CONSUMERS <key> <groupname>", "The consumers of a group.",
		"GROUPS <key>", "The groups of a stream.",
		"STREAM <key> [FULL [COUNT <count>]]", "What is known of a stream; with FULL also of its groups.")
}
