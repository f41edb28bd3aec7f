package lease

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

func (h *handlers) internalSpecs() []commands.Spec {
	const (
		read  = commands.Read | commands.Internal | commands.SinceV2
		write = commands.Write | commands.Internal | commands.SinceV2
	)
	return []commands.Spec{
		{Name: commands.LeaseAsName, Arity: -5, Flags: write, Data: h.runAs, Summary: "Runs a LEASE command for a user."},
		{Name: commands.LeaseAsViewName, Arity: -5, Flags: read, Data: h.runAs, Summary: "Runs a read-only LEASE command for a user."},
		{Name: logcmd.LeaseOwner, Arity: 2, Flags: read, Data: owner, Summary: "Returns the user of a lease."},
		{Name: logcmd.LeaseAttached, Arity: 2, Flags: read, Data: attached, Summary: "Returns a lease's attachments in one group."},
		{Name: logcmd.LeaseForeign, Arity: 2, Flags: read, Data: foreign, Summary: "Iterates over the leases of other groups that have attachments."},
		{Name: logcmd.LeasePresent, Arity: -2, Flags: read, Data: present, Summary: "Selects the leases that have attachments."},
		{Name: logcmd.LeaseRelease, Arity: -2, Flags: write, Data: h.releaseEnded, Summary: "Releases the attachments of leases that have ended."},
	}
}

func (h *handlers) runAs(tx *store.Tx, wrapped []string) resp.Reply {
	user, args := commands.UnwrapLease(wrapped)
	rules, restricted := tx.Caller().(commands.Judge)
	defer tx.CalledBy(tx.Caller())
	tx.CalledBy(user)
	reply := h.Table().Run(tx, args)
	if restricted && strings.EqualFold(args[1], "info") {
		return commands.FilterLeaseInfo(reply, rules)
	}
	return reply
}

func owner(tx *store.Tx, args []string) resp.Reply {
	if !tx.Owns(args[1]) {
		return commands.WrongGroup()
	}
	if r, ok := find(tx, args[1]); ok {
		return resp.Bulk(r.user)
	}
	return resp.Null
}

func attached(tx *store.Tx, args []string) resp.Reply {
	var rows []resp.Reply
	listed := tx.Attachments().Of(args[1], maxListed)
	for _, a := range listed {
		kind, key, name := "member", a.Key, resp.Bulk(a.Name)
		switch a.Kind {
		case store.AttachedKey:
			kind, name = "key", resp.Null
		case store.AttachedTicket:
			kind = "ticket"
		case store.AttachedReserved:
			kind, key = "reservation", commands.QueueOfItems(a.Key)
		case store.AttachedWaiter:
			continue
		}
		if kind == "member" && tx.On(a.DB).Type(key) == store.LockType {
			kind = "lock"
		}
		rows = append(rows, resp.Array(resp.Bulk(kind), resp.Int(int64(a.DB)), resp.Bulk(key), name))
	}
	count := tx.Attachments().Count(args[1])
	onlyExpiredOmitted := tx.FeatureVersion() >= store.FeatureV6 && len(listed) < maxListed
	if count <= maxListed || onlyExpiredOmitted {
		count = len(rows) // without waiters
	}
	return resp.Array(resp.Int(int64(count)), resp.Array(rows...))
}

func present(tx *store.Tx, args []string) resp.Reply {
	var ids []resp.Reply
	for _, id := range args[1:] {
		if tx.Attachments().Count(id) > 0 {
			ids = append(ids, resp.Bulk(id))
		}
	}
	return resp.Array(ids...)
}

func foreign(tx *store.Tx, args []string) resp.Reply {
	const page = 4096
	cursor, _ := commands.ParseInt(args[1])
	var ids []resp.Reply
	next := tx.Attachments().ScanForeign(uint64(cursor), page, func(id string) { ids = append(ids, resp.Bulk(id)) })
	return resp.Array(resp.Int(int64(next)), resp.Array(ids...))
}

func (h *handlers) releaseEnded(tx *store.Tx, args []string) resp.Reply {
	for ids := range slices.Chunk(args[1:], store.WarmAtOnce) {
		h.release(tx, ids)
	}
	return resp.OK
}
