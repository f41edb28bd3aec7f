package session

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/resp"
)

// viewRemote runs reads on a group that this node does not host, normally in one request. It
// may stop after a large reply.
func (s *Session) viewRemote(ctx context.Context, g shard.Group, calls []call) (views []resp.Reply, err error) {
	await := s.state.Told()
	for all := calls; len(calls) > 0; {
		n, logged, read := 1, s.needsLog(calls[0]), s.viewBatch
		for n < len(calls) && s.needsLog(calls[n]) == logged {
			n++
		}
		if logged {
			read, await = s.viewThroughLog, true
		}
		replies, err := read(ctx, g, calls[:n])
		if err != nil {
			return nil, err
		}
		views, calls = append(views, replies...), calls[len(replies):]
		if len(replies) < n && calls[0].number != all[len(views)-1].number {
			break
		}
	}
	if await {
		_, err = g.ReadIndex(ctx) // for the effects of the writes that the reads saw
	}
	return views, err
}

func (s *Session) viewBatch(ctx context.Context, g shard.Group, calls []call) ([]resp.Reply, error) {
	if s.state.NoTouch {
		calls = slices.Clone(calls)
		for i := range calls {
			calls[i].args = append([]string{commands.NoTouchViewName}, calls[i].args...)
		}
	}
	if len(calls) > 1 {
		ctx = shard.Partial(ctx)
	}
	return g.View(ctx, encode(s.state.DB, calls))
}

// needsLog reports whether a read runs a script whose calls may have to appear in this
// node's ACL LOG or MONITOR, or be tracked. Only log entries have effects that reach other nodes.
func (s *Session) needsLog(c call) bool {
	if s.client.Judge() == nil && (s.cfg.Observer == nil || s.cfg.Observer.Monitor() == nil) && s.scriptTracker() == nil {
		return false
	}
	return slices.ContainsFunc(innerCalls(c.args), func(inner commands.Call) bool {
		if inner.Args[0] == commands.AsViewName {
			inner.Args = inner.Args[commands.AsHead:]
		}
		spec := s.cfg.Table.Lookup(inner.Args[0])
		return spec != nil && s.cfg.Table.RunsProgram(spec, inner.Args)
	})
}

// innerCalls returns the commands of a read-only transaction, or else the command itself.
// They alias args.
func innerCalls(args []string) []commands.Call {
	if args[0] == commands.ViewName {
		return commands.TransactionCalls(args)
	}
	return []commands.Call{{Args: args}}
}

func (s *Session) viewThroughLog(ctx context.Context, g shard.Group, calls []call) (views []resp.Reply, err error) {
	calls = slices.Clone(calls)
	for i := range calls {
		calls[i].args = slices.Clone(calls[i].args)
		for _, inner := range innerCalls(calls[i].args) {
			if inner.Args[0] == commands.AsViewName {
				inner.Args[0] = commands.AsName
			}
		}
	}
	replies, err := g.Propose(ctx, s.withOrigin(g, encode(s.state.DB, s.annotated(g, s.signed(calls)))))
	if err != nil {
		return nil, err
	}
	for _, reply := range replies {
		views = append(views, parseLogReply(reply))
	}
	return views, nil
}
