package lease

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

func (h *handlers) internalSpecs() []core.Spec {
	const (
		read  = core.Read | core.Internal
		write = core.Write | core.Internal
	)
	return []core.Spec{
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
	rules, restricted := tx.Caller().(core.Judge)
	defer tx.CalledBy(tx.Caller())
	tx.CalledBy(user)
	reply := h.Table().Run(tx, args)
	if restricted && strings.EqualFold(args[1], "info") {
		return commands.FilterLeaseInfo(reply, rules)
	}
	return reply
}

// OwnerQuery returns the read that asks a lease's home for its user. Other groups refuse it.
func OwnerQuery(id string) []string { return []string{logcmd.LeaseOwner, id} }

// HasEnded reports whether the reply to OwnerQuery says that there is no such lease.
func HasEnded(owner resp.Reply) bool { return owner.Kind == resp.NullKind }

// CheckID returns the error for a malformed ID, or the zero Reply.
func CheckID(id string) resp.Reply {
	if !isID(id) {
		return errID
	}
	return resp.Reply{}
}

// CheckOwner takes the reply to OwnerQuery. It returns OK if the lease exists and the user may use it.
func CheckOwner(id string, user commands.LeaseUser, owner resp.Reply) resp.Reply {
	switch {
	case HasEnded(owner):
		return errNoLease(id)
	case owner.IsError():
		return owner
	case !mayUse(user, owner.Str):
		return errNotOwner
	}
	return resp.OK
}

func owner(tx *store.Tx, args []string) resp.Reply {
	if !tx.Slots().Owns(args[1]) {
		return commands.WrongGroup()
	}
	if r, ok := find(tx, args[1]); ok {
		return resp.Bulk(r.user)
	}
	return resp.Null
}

// AttachedQuery returns the read that counts and lists a lease's attachments in one group.
func AttachedQuery(id string) []string { return []string{logcmd.LeaseAttached, id} }

// ReplaceAttachments puts the replies of all groups to AttachedQuery into a reply of LEASE INFO, in place.
// It returns that reply, or the first error.
func ReplaceAttachments(info resp.Reply, replies []resp.Reply) resp.Reply {
	var count int64
	var rows []resp.Reply
	for _, reply := range replies {
		if reply.IsError() {
			return reply
		}
		count += reply.Elems[0].Int
		rows = append(rows, reply.Elems[1].Elems...)
	}
	last := len(info.Elems) - 1
	info.Elems[last-2] = resp.Int(count)
	info.Elems[last] = resp.Array(rows[:min(len(rows), maxListed)]...)
	return info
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
	onlyExpiredOmitted := tx.FeatureVersion() >= features.V6 && len(listed) < maxListed
	if count <= maxListed || onlyExpiredOmitted {
		count = len(rows) // without waiters
	}
	return resp.Array(resp.Int(int64(count)), resp.Array(rows...))
}

// PresentQuery returns the read that selects the leases with attachments or waiters in a group.
func PresentQuery(ids ...string) []string { return append([]string{logcmd.LeasePresent}, ids...) }

// ParseIDs reads the reply to PresentQuery.
func ParseIDs(reply resp.Reply) (ids []string) {
	for _, id := range reply.Elems {
		ids = append(ids, id.Str)
	}
	return ids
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

// ForeignQuery returns the read that pages through the leases of other groups that have attachments in a
// group. The first cursor is 0, and so is the last.
func ForeignQuery(cursor int64) []string {
	return []string{logcmd.LeaseForeign, strconv.FormatInt(cursor, 10)}
}

// ParseForeign reads a successful reply to ForeignQuery.
func ParseForeign(page resp.Reply) (next int64, ids []string) {
	return page.Elems[0].Int, ParseIDs(page.Elems[1])
}

func foreign(tx *store.Tx, args []string) resp.Reply {
	const page = 4096
	cursor, _ := core.ParseInt(args[1])
	var ids []resp.Reply
	next := tx.Attachments().ScanForeign(uint64(cursor), page, func(id string) { ids = append(ids, resp.Bulk(id)) })
	return resp.Array(resp.Int(int64(next)), resp.Array(ids...))
}

// Release returns the log command that ends a group's attachments to leases that have ended at home.
func Release(ids []string) []string { return append([]string{logcmd.LeaseRelease}, ids...) }

// revokedMark ends a list of leases that were revoked, so that their members do not count as failed. Earlier
// releases take it for a lease without attachments.
const revokedMark = "revoked"

// MarkRevoked returns a list for Release that says that its leases were revoked.
func MarkRevoked(ids []string) []string { return append(slices.Clip(ids), revokedMark) }

// AreRevoked reports whether a list is a result of MarkRevoked.
func AreRevoked(ids []string) bool { return ids[len(ids)-1] == revokedMark }

func (h *handlers) releaseEnded(tx *store.Tx, args []string) resp.Reply {
	if commands.DeferIfStopped(tx, args) {
		return resp.OK
	}
	for ids := range slices.Chunk(args[1:], store.WarmAtOnce) {
		h.release(tx, ids, AreRevoked(args[1:]))
	}
	return resp.OK
}
