package pick

import (
	"slices"

	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// pickInfo describes the members of a pool. FULL adds the absent ones and the reasons. MARKED is FULL for only
// those members whose state a client that follows the pool with CHANGES cannot tell.
func pickInfo(tx *store.Tx, args []string) resp.Reply {
	full := len(args) > 2 // the command table admits no other option
	if full && tx.FeatureVersion() < features.V7 {
		return errs.Arity("pickinfo")
	}
	s, refusal := statusOf(tx, args[1])
	if refusal.IsError() {
		return refusal
	}
	members := handler.NewReply(tx, resp.MapKind, 0)
	add := func(m member) {
		members.AddBulk(m.name)
		members.Add(memberInfo(tx, s, m, full))
	}
	addByName := func(name string) { add(s.find(name)) }
	if full && handler.IsKeyword(args[2], "MARKED") {
		s.eachMarked(addByName)
		return members.Reply()
	}
	if s.members != nil {
		s.members.EachWeighted(func(name string, weight float64) { add(member{name, weight, true}) })
	}
	if full {
		s.eachAbsent(addByName)
	}
	return members.Reply()
}

// absentTTL is what PTTL replies for a member that does not exist.
const absentTTL = -2

// memberInfo is one member's PICKINFO entry. Times are in ms, -1 for never.
func memberInfo(tx *store.Tx, s status, m member, full bool) resp.Reply {
	state, record := s.stateOf(m)
	standing, ttl := store.Standing{}, int64(absentTTL)
	if m.present {
		standing = s.members.Standing(m.name)
		ttl = handler.TimeLeft(tx.WallTime(s.members.MemberExpiry(m.name)), tx.Now(), 1)
	}
	upIn := standing.Mark // 0 and store.Down stand for themselves
	if upIn > 0 {
		upIn = max(tx.WallTime(store.Expiry{Clock: store.LeaseClock, At: standing.Mark})-tx.Now(), 0)
	}
	fields := [...]resp.Reply{
		resp.Bulk("weight"), resp.Double(m.weight),
		resp.Bulk("state"), resp.Bulk(state.String()),
		resp.Bulk("outstanding"), resp.Int(standing.Out),
		resp.Bulk("picks"), resp.Int(standing.Picks),
		resp.Bulk("up-in"), resp.Int(upIn),
		resp.Bulk("ttl"), resp.Int(ttl),
	}
	var more []resp.Reply
	if full {
		more = []resp.Reply{resp.Bulk("reason"), resp.Bulk(record.Reason), resp.Bulk("since"), resp.Int(record.Time)}
	}
	if full && tx.FeatureVersion() >= features.V8 {
		more = append(more, healthAndDrain(s, m)...)
	}
	return resp.Map(slices.Concat(fields[:], more)...)
}

// healthAndDrain returns the fields of the two facts that a member's state sums up.
func healthAndDrain(s status, m member) []resp.Reply {
	health, cause := s.healthOf(m)
	drain, isDrained := recordIn(s.drains, m.name)
	drained := resp.Int(0)
	if isDrained {
		drained = resp.Int(1)
	}
	return []resp.Reply{
		resp.Bulk("health"), resp.Bulk(health.String()),
		resp.Bulk("health-reason"), resp.Bulk(cause.Reason),
		resp.Bulk("health-since"), resp.Int(cause.Time),
		resp.Bulk("drain"), drained,
		resp.Bulk("drain-reason"), resp.Bulk(drain.Reason),
		resp.Bulk("drain-since"), resp.Int(drain.Time),
	}
}
