package lease

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

const (
	maxNameBytes = 256
	maxListed    = 1000 // attachments in LEASE INFO
	defaultCount = 100  // of LEASE LIST
	maxCount     = 10_000
)

// Config connects leases to the rest of the command table.
type Config struct {
	// Table returns the table that the commands become part of.
	Table func() *commands.Table
	// FailWaiters answers blocked clients, by the names given to store.Attachments.AddWaiter.
	FailWaiters func(tx *store.Tx, names []string, reply resp.Reply)
}

type handlers struct{ Config }

// Commands returns LEASE and its internal commands. The group must precede that of the blocking
// commands in the table, so that a lease moves ahead of its waiters.
func Commands(cfg Config) core.Group {
	h := &handlers{cfg}
	const byID = core.NoScript | core.NotKeys
	id := core.Keys{First: 2, Last: 2, Step: 1}
	// Every command that DO accepts starts with a key. redis-py routes a subcommand only by this position.
	keysOfDo := core.Keys{First: doHead + 1, Last: doHead + 1, Step: 1, Find: h.keysOfDo}
	specs := []core.Spec{
		{Name: "lease", Arity: -2, Summary: "Keeps keys, members, locks and reservations alive with one renewal."},
		{
			Name: "lease|grant", Arity: -3, Flags: core.Write | core.Fast | core.NoScript, Traits: trait.Lease | trait.GrantsLease | trait.Keyless, Data: h.grant,
			Syntax: grantUsage.Syntax, OptionsSince: grantUsage.OptionsSince, Summary: "Creates a lease and returns its ID.",
		},
		{
			Name: "lease|renew", Arity: 3, Flags: core.Write | core.Fast | byID, Traits: trait.Lease | trait.Renews, Keys: id, Data: h.renew,
			Renewal:    &core.Renewal{OfLease: true, Lost: isNoLease},
			TakesEarly: func([]string) bool { return true },
			Syntax:     "id [EARLY]", Summary: "Restarts the TTL of a lease and returns it.",
		},
		{
			Name: "lease|revoke", Arity: 3, Flags: core.Write | byID, Traits: trait.Lease | trait.FollowsLease, Keys: id, Data: h.revoke,
			Syntax: "id", Summary: "Ends a lease and all that is attached to it.",
		},
		{
			Name: "lease|info", Arity: 3, Flags: core.Read | core.NonDeterministic | byID, Traits: trait.Lease | trait.FollowsLease | trait.UsesAttachments, Keys: id, Data: h.info,
			Syntax: "id", Summary: "Returns a lease's name, user, time left and attachments.",
		},
		{
			Name: "lease|list", Arity: -3, Flags: core.Read | core.NonDeterministic | core.NoScript, Traits: trait.Listing | trait.Lease | trait.Keyless, Data: h.list,
			Syntax: listUsage.Syntax, OptionsSince: listUsage.OptionsSince, Summary: "Iterates over the leases.",
		},
		{
			Name: "lease|do", Arity: -5, Flags: core.Write | core.Movable, Traits: trait.LeaseDo | trait.Lease, Keys: keysOfDo, Data: h.do,
			Syntax: "id command [arg ...]", Summary: "Runs SET, SADD, ZADD, HSET, LOCK, RESERVE or PICK and attaches the result to a lease.",
		},
		{Name: "lease|help", Arity: 2, Flags: core.Loading | core.Stale, Conn: h.help, Summary: "Lists the subcommands."},
	}
	specs = append(specs, h.internalSpecs()...)
	for i := range specs {
		specs[i].Since = "coordd"
		specs[i].SinceFeature = max(specs[i].SinceFeature, features.V2)
	}
	return core.Group{Name: "coordination", Specs: specs, SlotStates: []core.SlotState{slotState}, KeyStates: []core.KeyState{keyState}, BeginEntry: h.expire}
}

func (h *handlers) help(*core.Client, []string) resp.Reply { return h.Table().Help("lease") }

// userOf returns who sent the running command.
func (h *handlers) userOf(tx *store.Tx) commands.LeaseUser {
	switch caller := tx.Caller().(type) {
	case commands.LeaseUser:
		return caller
	case core.Judge: // a script
		return h.Table().NewLeaseUser(caller.Name(), caller)
	}
	return commands.LeaseUser{Name: core.DefaultUser, Admin: true}
}

func mayUse(user commands.LeaseUser, owner string) bool { return user.Admin || user.Name == owner }

func maySee(user commands.LeaseUser, owner string) bool { return user.ReadsAll || mayUse(user, owner) }

// lookUp returns a lease of this group, if the sender is allowed.
func (h *handlers) lookUp(tx *store.Tx, id string, allowed func(commands.LeaseUser, string) bool) (record, resp.Reply) {
	if !isID(id) {
		return record{}, errID
	}
	switch r, ok := find(tx, id); {
	case !ok:
		return r, errNoLease(id)
	case !allowed(h.userOf(tx), r.user):
		return r, errNotOwner
	default:
		return r, resp.Reply{}
	}
}

func (h *handlers) grant(tx *store.Tx, args []string) resp.Reply {
	ttl, ok := core.ParseInt(args[2])
	if !ok || ttl <= 0 || ttl > core.MaxLeaseTTL {
		return errTTL
	}
	r := record{ttl: ttl, user: h.userOf(tx).Name}
	switch options := args[3:]; {
	case len(options) == 0:
	case len(options) != 2 || !strings.EqualFold(options[0], "NAME"):
		return errSyntax(tx, grantUsage, args)
	case len(options[1]) > maxNameBytes:
		return errName
	default:
		r.name = options[1]
	}
	if tx.Slots().Owned().Len() == 0 {
		return commands.WrongGroup()
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() {
		return refusal
	}
	id := newID(tx, h.userOf(tx).Seed)
	tx.On(store.Leases).Set(id, r.encode())
	schedule(tx, id, ttl)
	return resp.Bulk(id)
}

// newID draws numbers until one is free and hashes to a slot of this group. They are random, so that
// an ID from another cluster, or from before a restore, names no lease. Up to feature version 2
// they are fencing tokens, which are unique only within one history.
func newID(tx *store.Tx, seed uint64) string {
	const limit = 1 << 53 // exact as a float, for clients that convert it
	draw := tx.NextToken
	if seed != 0 && tx.FeatureVersion() >= features.V3 {
		tx.Seed(seed)
		draw = func() uint64 { return uint64(tx.Intn(limit)) }
	}
	for {
		id := strconv.FormatUint(draw(), 10)
		if _, taken := find(tx, id); !taken && tx.Slots().Owns(id) {
			return id
		}
	}
}

func (h *handlers) renew(tx *store.Tx, args []string) resp.Reply {
	r, refusal := h.lookUp(tx, args[2], mayUse)
	if refusal.IsError() {
		return refusal
	}
	schedule(tx, args[2], r.ttl)
	return resp.Int(r.ttl)
}

func (h *handlers) revoke(tx *store.Tx, args []string) resp.Reply {
	if _, refusal := h.lookUp(tx, args[2], mayUse); refusal.IsError() {
		return refusal
	}
	if tx.ExpiryStop().Active() {
		return core.Held(args[2])
	}
	h.end(tx, args[2:3], true)
	return resp.OK
}

func describe(tx *store.Tx, id string, r record) []resp.Reply {
	return []resp.Reply{
		resp.Bulk("id"), resp.Bulk(id),
		resp.Bulk("name"), resp.Bulk(r.name),
		resp.Bulk("user"), resp.Bulk(r.user),
		resp.Bulk("granted-ttl"), resp.Int(r.ttl),
		resp.Bulk("ttl"), resp.Int(timeLeft(tx, id)),
	}
}

// info ends with the attachments in this group, to which ReplaceAttachments adds the others.
func (h *handlers) info(tx *store.Tx, args []string) resp.Reply {
	r, refusal := h.lookUp(tx, args[2], maySee)
	if refusal.IsError() {
		return refusal
	}
	local := attached(tx, args[1:]).Elems
	return resp.Map(append(describe(tx, args[2], r), resp.Bulk("attachments"), local[0], resp.Bulk("attached"), local[1])...)
}

func (h *handlers) list(tx *store.Tx, args []string) resp.Reply {
	cursor, err := strconv.ParseUint(args[2], 10, 64)
	if err != nil {
		return errCursor
	}
	count := int64(defaultCount)
	if options := args[3:]; len(options) > 0 {
		if len(options) != 2 || !strings.EqualFold(options[0], "COUNT") {
			return errSyntax(tx, listUsage, args)
		}
		if count, _ = core.ParseInt(options[1]); count <= 0 {
			return errCount
		}
	}
	var ids []string
	cursor = commands.ScanPage(tx.On(store.Leases), cursor, int(min(count, maxCount)), func(key string, _ store.Type) {
		if isID(key) && tx.Slots().Serves(key) {
			ids = append(ids, key)
		}
	})
	var found []resp.Reply
	user := h.userOf(tx)
	for _, id := range ids {
		if r, _ := find(tx, id); maySee(user, r.user) {
			found = append(found, resp.Map(describe(tx, id, r)...))
		}
	}
	return resp.Array(resp.Bulk(strconv.FormatUint(cursor, 10)), resp.Array(found...))
}
