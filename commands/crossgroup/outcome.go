package crossgroup

import (
	"slices"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/resputil"
	"coordd/resp"
)

// outcome is all that anybody needs to complete a committed transaction.
type outcome struct {
	Parts []part // one for each group, in ascending order
	// Merges build the reply to each call. They are logged only with Once.
	Merges []merge
	Single bool // the reply is that of the only merge, and not an array

	Once      string // commands.Request.Once
	OnceGroup int
	SkipNull  bool // see Request

	Time int64 // that the decider has fixed, or 0

	// Not logged.
	messages []*shard.MessageSteps
	applied  func(group int, replies []resp.Reply) // if set, called for each part as soon as it has run
}

// part is the command that a group runs, if any.
type part struct {
	Group   int
	Command []string
}

func (o *outcome) fields(c *codec) {
	list(c, &o.Parts, func(p *part) {
		number(c, &p.Group)
		c.texts(&p.Command)
	})
	if c.text(&o.Once); o.Once != "" {
		o.replyFields(c)
	}
	if c.optional(o.Time != 0) {
		number(c, &o.Time)
	}
}

func (o *outcome) replyFields(c *codec) {
	number(c, &o.OnceGroup)
	c.bool(&o.SkipNull)
	c.bool(&o.Single)
	list(c, &o.Merges, func(m *merge) {
		number(c, &m.Kind)
		c.text(&m.Constant)
		list(c, &m.Of, func(r *ref) {
			number(c, &r.Group)
			number(c, &r.Call)
		})
	})
}

func (o *outcome) groups() (set commands.GroupSet) {
	for _, p := range o.Parts {
		set |= 1 << p.Group
	}
	return set
}

// replies has each group's replies to its probes or calls.
type replies map[int][]resp.Reply

// ref locates one of those.
type ref struct{ Group, Call int }

// reply returns the reply to the client, or false if that of some part is missing.
func (o *outcome) reply(parts replies) (resp.Reply, bool) {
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

// merge makes the reply to a call of those to its parts. The first error wins.
type merge struct {
	Kind     mergeKind
	Of       []ref
	Constant string // in Wire form
}

type mergeKind uint8

const (
	constant mergeKind = iota
	first              // that is not null
	sum
	concatenation
	disjunction  // of arrays of 0 and 1
	interleaving // each ref stands for the next element of its array; from feature version 4
)

func constantMerge(reply resp.Reply) merge {
	return merge{Kind: constant, Constant: string(reply.Append(nil, resp.Wire))}
}

func (m merge) of(parts []resp.Reply) resp.Reply {
	if m.Kind == constant {
		return resputil.Recorded(m.Constant)
	}
	if at := slices.IndexFunc(parts, resp.Reply.IsError); at >= 0 {
		return parts[at]
	}
	if m.Kind == interleaving {
		taken := map[ref]int{}
		for i, r := range m.Of {
			parts[i] = parts[i].Elems[taken[r]]
			taken[r]++
		}
		return resp.Array(parts...)
	}
	at := slices.IndexFunc(parts, func(r resp.Reply) bool { return !isNull(r) })
	if at < 0 || m.Kind == first {
		return parts[max(at, 0)]
	}
	merged := parts[at]
	merged.Elems = slices.Clone(merged.Elems)
	for _, next := range parts[at+1:] {
		switch m.Kind {
		case sum:
			merged.Int += next.Int
		case concatenation:
			merged.Elems = append(merged.Elems, next.Elems...)
		case disjunction:
			for i, e := range next.Elems {
				merged.Elems[i].Int |= e.Int
			}
		}
	}
	return merged
}

func isNull(r resp.Reply) bool { return r.Kind == resp.NullKind || r.Kind == resp.NullArrayKind }
