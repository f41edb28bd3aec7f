package crossgroup

import (
	"slices"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Outcome is all that any node needs to complete a committed transaction.
type Outcome struct {
	Parts []Part // one for each group, in ascending order
	// Merges build the reply to each call. They are logged only with Once.
	Merges []Merge
	Single bool // the reply is that of the only merge, and not an array

	Once      string // commands.Request.Once
	OnceGroup int
	SkipNull  bool // a null reply is not recorded for ONCE

	Time int64 // that the decider has fixed, or 0
}

// Part is the command that a group runs, if any.
type Part struct {
	Group   int
	Command []string
}

func (o *Outcome) fields(c *codec) {
	list(c, &o.Parts, func(p *Part) {
		number(c, &p.Group)
		c.texts(&p.Command)
	})
	c.text(&o.Once)
	if o.Once != "" {
		o.replyFields(c)
	}
	if c.optional(o.Time != 0) {
		number(c, &o.Time)
	}
}

func (o *Outcome) replyFields(c *codec) {
	number(c, &o.OnceGroup)
	c.bool(&o.SkipNull)
	c.bool(&o.Single)
	list(c, &o.Merges, func(m *Merge) {
		number(c, &m.Kind)
		c.text(&m.Constant)
		list(c, &m.Of, func(r *Ref) {
			number(c, &r.Group)
			number(c, &r.Call)
		})
	})
}

// Groups returns the groups that have a part.
func (o *Outcome) Groups() (set core.GroupSet) {
	for _, p := range o.Parts {
		set |= 1 << p.Group
	}
	return set
}

// Replies has each group's replies to its probes or calls.
type Replies map[int][]resp.Reply

// Ref locates one of those.
type Ref struct{ Group, Call int }

// At returns the reply that r locates.
func (rs Replies) At(r Ref) resp.Reply { return rs[r.Group][r.Call] }

// Reply returns the reply to the client, or false if that of some part is missing.
func (o *Outcome) Reply(parts Replies) (resp.Reply, bool) {
	all := make([]resp.Reply, len(o.Merges))
	for i, m := range o.Merges {
		of := make([]resp.Reply, len(m.Of))
		for j, r := range m.Of {
			if r.Call >= len(parts[r.Group]) {
				return resp.Reply{}, false
			}
			of[j] = parts[r.Group][r.Call]
		}
		all[i] = m.of(of)
	}
	if o.Single {
		return all[0], true
	}
	return resp.Array(all...), true
}

// Merge makes the reply to a call of those to its parts. The first error wins.
type Merge struct {
	Kind     MergeKind
	Of       []Ref
	Constant string // in Wire form
}

// MergeKind is how a Merge combines replies.
type MergeKind uint8

// The kinds. The values are in logs.
const (
	Constant MergeKind = iota
	First              // that is not null
	Sum
	Concatenation
	Disjunction  // of arrays of 0 and 1
	Interleaving // each ref stands for the next element of its array; from feature version 4
)

// ConstantMerge returns the Merge of a reply that is known beforehand.
func ConstantMerge(reply resp.Reply) Merge {
	return Merge{Kind: Constant, Constant: string(reply.Append(nil, resp.Wire))}
}

func (m Merge) of(parts []resp.Reply) resp.Reply {
	if m.Kind == Constant {
		return resputil.Recorded(m.Constant)
	}
	if at := slices.IndexFunc(parts, resp.Reply.IsError); at >= 0 {
		return parts[at]
	}
	if m.Kind == Interleaving {
		taken := map[Ref]int{}
		for i, r := range m.Of {
			parts[i] = parts[i].Elems[taken[r]]
			taken[r]++
		}
		return resp.Array(parts...)
	}
	at := slices.IndexFunc(parts, func(r resp.Reply) bool { return !IsNull(r) })
	if at < 0 || m.Kind == First {
		return parts[max(at, 0)]
	}
	merged := parts[at]
	merged.Elems = slices.Clone(merged.Elems)
	for _, next := range parts[at+1:] {
		switch m.Kind {
		case Sum:
			merged.Int += next.Int
		case Concatenation:
			merged.Elems = append(merged.Elems, next.Elems...)
		case Disjunction:
			for i, e := range next.Elems {
				merged.Elems[i].Int |= e.Int
			}
		}
	}
	return merged
}

// IsNull reports whether a reply is null or the null array.
func IsNull(r resp.Reply) bool { return r.Kind == resp.NullKind || r.Kind == resp.NullArrayKind }
