package pick

import (
	"coordd/commands/core"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Specs are the load-balancing commands.
var Specs = handler.WithUsage([]core.Spec{
	{
		Name: "pick", Arity: -2, Flags: core.Write | core.NonDeterministic | core.MayRead, Keys: core.OneKey, Categories: []string{"set", "sortedset"}, OnlyReads: isReadOnly, Since: "coordd", Data: pick,
		Syntax:  "pool [RR | RANDOM | LEAST [PX ms] | HASH subject [BOUND percent [PX ms]]] [COUNT n] [EXCLUDE n member [member ...]]",
		Summary: "Picks members of a set or sorted set by weight. LEAST and BOUND also return tickets for PICKDONE, which expire after PX (default 30000 ms).",
	},
	{
		Name: "pickdone", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: pickDone,
		Syntax:  "pool ticket [ticket ...]",
		Summary: "Releases tickets issued by PICK LEAST or BOUND.",
	},
	{
		Name: "pickinfo", Arity: 2, Flags: core.Read | core.NonDeterministicOrder, Keys: core.OneKey, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: pickInfo,
		Syntax:       "pool [FULL | MARKED]",
		OptionsSince: map[string]int{"FULL": features.V7, "MARKED": features.V7},
		Summary:      "Returns each pool member's weight, state, outstanding tickets, pick count and timeouts.",
	},
	{
		Name: "pickmark", Arity: -4, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: pickMark,
		Syntax:       "pool member <DOWN [PX ms] [REASON text] | UP>",
		OptionsSince: map[string]int{"REASON": features.V8},
		Summary:      "Marks a pool member DOWN, optionally with a timeout, or UP again.",
	},
	{
		Name: "poolconvert", Arity: 2, Flags: core.Write | core.DenyOOM, SinceFeature: features.V7, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolConvert,
		Syntax:  "pool",
		Summary: "Turns a set into a sorted set with weights of 1. Its members keep their expiry, leases and marks.",
	},
	{
		Name: "pooldeclare", Arity: 2, Flags: core.Write | core.DenyOOM, SinceFeature: features.V8, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolDeclare,
		Syntax:  "pool",
		Summary: "Makes a set or sorted set count as a pool in listings, metrics and alerts.",
	},
	{
		Name: "pooldrain", Arity: -3, Flags: core.Write | core.Fast, SinceFeature: features.V7, Traits: trait.Operates, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolDrain,
		Syntax:  "pool member [REASON text]",
		Summary: "Keeps a member out of rotation until POOLUNDRAIN, also if it leaves and registers again.",
	},
	{
		Name: "poolfail", Arity: 4, Flags: core.Write | core.Fast, SinceFeature: features.V7, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolFail,
		Syntax:  "pool member reason",
		Summary: "Records why a member is not in its pool, such as a failed health check.",
	},
	{
		Name: "poolforget", Arity: 3, Flags: core.Write | core.Fast, SinceFeature: features.V7, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolForget,
		Syntax:  "pool member",
		Summary: "Deletes the record of a member that has failed or expired.",
	},
	{
		Name: "poolretire", Arity: 2, Flags: core.Write, SinceFeature: features.V8, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolRetire,
		Syntax:  "pool",
		Summary: "Deletes the drains and records of a pool that has no members, so that it is no longer listed.",
	},
	{
		Name: "poolscan", Arity: -2, Flags: listing.Flags, SinceFeature: features.V2, Traits: trait.Listing, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolScan,
		Syntax:       "cursor [MATCH pattern] [COUNT count] [INCLUDE prefix] [FULL]",
		OptionsSince: map[string]int{"FULL": features.V7},
		Summary:      "Iterates over the sets and sorted sets that are used as pools.",
	},
	{
		Name: "poolundrain", Arity: 3, Flags: core.Write | core.Fast, SinceFeature: features.V7, Traits: trait.Operates, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"set", "sortedset"}, Since: "coordd", Data: poolUndrain,
		Syntax:  "pool member",
		Summary: "Ends a member's drain.",
	},
})

// chooser chooses a member. out, if not nil, marks the excluded ones; at least one
// is eligible.
type chooser func(out []bool) int

// pick returns one member, or up to COUNT different ones, which are picked one after
// the other.
func pick(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parsePick(args[2:])
	if refusal.IsError() {
		return refusal
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() && o.tickets() {
		return refusal
	}
	var reply resp.Reply
	if tx.Account().Counting() {
		_, members := tx.Size(args[1])
		tx.Account().Spend(min(int(min(o.count, int64(members)))*members, maxPickSteps) * stepsPerMember)
	}
	drains := drainsOf(tx, args[1])
	tx.Account().Spend(drains.Len() * stepsPerMember)
	tx.UsingDerived(func() { reply = pickFrom(tx, args[1], drains, o) })
	return reply
}

const stepsPerMember = 4

// ticketPrice is the bytes that a request is charged for a ticket, besides its member.
const ticketPrice = 112

// chargeTicket is called inside UsingDerived, but for the same members on every replica.
func chargeTicket(tx *store.Tx, member string) {
	defer tx.Account().SetCounting(tx.Account().SetCounting(true))
	tx.Account().Write(ticketPrice + len(member))
}

func pickFrom(tx *store.Tx, key string, drains *store.Hash, o pickOptions) resp.Reply {
	p, refusal := poolAt(tx, key, drains, !o.reads())
	if refusal.IsError() {
		return refusal
	}
	out, able := p.without(o.exclude)
	n := int(min(o.count, int64(able)))
	if n > 1 && n*len(p.names) > maxPickSteps {
		return errPickSize
	}
	if n > 0 && o.tickets() && p.state.Tickets()+n > maxTickets {
		return errTickets
	}
	core.Searched(tx, n*len(p.names), stepsPerMember)
	picked := p.pick(tx, o, n, out)
	if p.state != nil && !o.reads() && tx.FeatureVersion() >= features.V8 {
		p.state.Declare()
	}
	if n > 0 && !o.reads() {
		core.Notify(tx, core.GenericEvents, "pick", key)
	}
	if o.counted {
		return resp.Array(picked...)
	}
	if n == 0 {
		return resp.Null
	}
	return picked[0]
}

// maxPickSteps bounds the work of one PICK with COUNT, which checks every member for
// every pick: about 50 ms, in which nothing else is applied.
const maxPickSteps = 1 << 24

// maxTickets limits a pool's outstanding tickets, of about 200 bytes each.
const maxTickets = 1 << 20

// pick picks n members one after the other, which must be there: each is a
// name, or a name and a ticket.
func (p *pool) pick(tx *store.Tx, o pickOptions, n int, out []bool) []resp.Reply {
	if n == 0 {
		return nil
	}
	var choose chooser
	switch {
	case o.rule != roundRobin:
		choose = p.chooser(tx, o)
	case tx.FeatureVersion() >= features.V2 && p.state.Len() > maxSmooth:
		s := p.schedule()
		defer s.save()
		choose = s.chooser(n, out != nil)
	default:
		r := p.rotation()
		defer func() { r.keep(out) }()
		if choose = r.next; n > 1 && out == nil {
			choose = r.together()
		}
	}
	if n > 1 && out == nil {
		out = make([]bool, len(p.names))
	}
	picked := make([]resp.Reply, n)
	for i := range picked {
		at := choose(out)
		picked[i] = resp.Bulk(p.names[at])
		if o.tickets() {
			chargeTicket(tx, p.names[at])
			id := p.take(tx, at, o.px)
			picked[i] = resp.Array(picked[i], resp.Int(int64(id)))
		}
		if out != nil {
			out[at] = true
		}
	}
	return picked
}

// chooser is for every rule but round robin.
func (p *pool) chooser(tx *store.Tx, o pickOptions) chooser {
	switch {
	case o.rule == random:
		return func(out []bool) int { return p.atShare(int64(tx.Intn(int(p.totalWithout(out)))), out) }
	case o.rule == least:
		return p.leastLoaded
	case o.bound != 0:
		return p.bounded(o.subject, o.bound)
	}
	return p.rendezvous(o.subject)
}

// totalWithout sums the shares of the members that are not out.
func (p *pool) totalWithout(out []bool) int64 {
	total := p.total
	for i := range out {
		if out[i] {
			total -= p.shares[i]
		}
	}
	return total
}

// atShare returns the member at an offset into the shares of those that are not out.
func (p *pool) atShare(left int64, out []bool) int {
	for i, share := range p.shares {
		if out != nil && out[i] {
			continue
		}
		if left -= share; left < 0 {
			return i
		}
	}
	panic("commands: shares of a pool do not add up")
}
