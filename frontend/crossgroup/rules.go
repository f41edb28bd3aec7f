package crossgroup

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/commands/trait"
	"coordd/resp"
)

// A rule splits one command whose keys are in several groups. It covers what works, and leaves bad
// arguments to the command's own handler by returning nil, so that the transaction is evaluated.

func (p *plan) splitByRule(c command) pendingCall {
	switch name := c.spec.Name; {
	case name == "mget":
		return p.perGroup(c, crossgroupstate.Interleaving)
	case c.spec.Is(trait.PerChannel):
		return p.perKey(c, crossgroupstate.Concatenation, 2)
	case c.spec.Flags&core.MultiShard != 0 && c.spec.Flags&core.AggSum != 0: // DEL, EXISTS
		if len(c.keys) > manyKeys { // their events then come group by group
			return p.perGroup(c, crossgroupstate.Sum)
		}
		return p.perKey(c, crossgroupstate.Sum, 1)
	case lacksArguments(c):
		return nil
	case name == "xread":
		return func(crossgroupstate.Replies) (crossgroupstate.Merge, bool) { return p.perStream(c), true }
	case c.spec.Is(trait.Fence | trait.LeaseDo):
		return p.fence(c)
	case slices.ContainsFunc(c.keys, func(at int) bool { return !p.mayProbe(c.args[at]) }):
		return nil
	}
	if _, waits := commands.BlockTimeout(c.spec, c.args); c.spec.Flags&core.Blocking != 0 && !waits && c.spec.Name != "xreadgroup" {
		return nil // its timeout is not valid
	}
	switch c.spec.Name {
	case "mset", "msetnx", "msetex":
		return p.multiSet(c)
	case "lmove", "blmove":
		return p.listMove(c, strings.ToUpper(c.args[3]), strings.ToUpper(c.args[4]))
	case "rpoplpush", "brpoplpush":
		return p.listMove(c, "RIGHT", "LEFT")
	case "smove":
		return p.setMove(c)
	case "lmpop", "zmpop", "blmpop", "bzmpop", "blpop", "brpop", "bzpopmin", "bzpopmax":
		return p.popFirst(c)
	case "xreadgroup":
		return p.readGroup(c)
	}
	return nil
}

// lacksArguments reports whether a command is malformed in a way that its parts would not show.
func lacksArguments(c command) bool {
	switch after := len(c.args) - c.keys[0] - len(c.keys); c.spec.Name {
	case "xread", "xreadgroup":
		return after != len(c.keys)
	case "lmpop", "zmpop", "blmpop", "bzmpop":
		return after == 0
	}
	return false
}

// probe and call take a command whose first argument is its key.
func (p *plan) probe(db int, args ...string) crossgroupstate.Ref {
	return p.share(p.groupOf(args[1])).probe(db, args...)
}

func (p *plan) call(db int, args ...string) crossgroupstate.Ref {
	return p.part(p.groupOf(args[1]), db, args)
}

func (p *plan) part(group, db int, args []string) crossgroupstate.Ref {
	return p.add(p.share(group), db, crossgroupstate.OnKeys(args)...)
}

func (p *plan) probeTypes(c command) (types []crossgroupstate.Ref) {
	for _, at := range c.keys {
		types = append(types, p.probe(c.DB, "type", c.args[at]))
	}
	return types
}

// perKey repeats a command, whose keys follow its head, for each stretch of keys in one group.
func (p *plan) perKey(c command, kind crossgroupstate.MergeKind, head int) pendingCall {
	return func(crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		m := crossgroupstate.Merge{Kind: kind}
		for keys := c.args[head:]; len(keys) > 0; {
			group, n := p.groupOf(keys[0]), 1
			for n < len(keys) && p.groupOf(keys[n]) == group {
				n++
			}
			m.Of, keys = append(m.Of, p.part(group, c.DB, slices.Concat(c.args[:head], keys[:n]))), keys[n:]
		}
		return m, true
	}
}

// perGroup repeats a command, all of whose arguments are keys, once for each group.
func (p *plan) perGroup(c command, kind crossgroupstate.MergeKind) pendingCall {
	return func(crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		m, parts := crossgroupstate.Merge{Kind: kind}, map[int]crossgroupstate.Ref{}
		for _, key := range c.args[1:] {
			s := p.share(p.groupOf(key))
			r, begun := parts[s.group]
			if !begun {
				r = p.part(s.group, c.DB, c.args[:1])
				parts[s.group] = r
			}
			if s.calls[r.Call].Args = append(s.calls[r.Call].Args, key); !begun || kind == crossgroupstate.Interleaving {
				m.Of = append(m.Of, r)
			}
		}
		return m, true
	}
}

// perStream repeats XREAD or XREADGROUP for each stream.
func (p *plan) perStream(c command) crossgroupstate.Merge {
	m := crossgroupstate.Merge{Kind: crossgroupstate.Concatenation}
	for _, at := range c.keys {
		args := slices.Concat(c.args[:c.keys[0]], []string{c.args[at], c.args[at+len(c.keys)]})
		m.Of = append(m.Of, p.part(p.groupOf(c.args[at]), c.DB, args))
	}
	return m
}

func (p *plan) readGroup(c command) pendingCall {
	unusual := func(id string) bool { return id != ">" && id != "0" && id != "0-0" }
	if !strings.EqualFold(c.args[1], "group") || slices.ContainsFunc(c.args[c.keys[0]+len(c.keys):], unusual) {
		return nil
	}
	var groups []crossgroupstate.Ref
	for _, at := range c.keys {
		groups = append(groups, p.probe(c.DB, "xpending", c.args[at], c.args[2], "-", "+", "0"))
	}
	return func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		if slices.ContainsFunc(groups, func(r crossgroupstate.Ref) bool { return probed.At(r).IsError() }) {
			return crossgroupstate.Merge{}, false
		}
		return p.perStream(c), true
	}
}

// fence checks the token in the group of the lock, and plans the command without its FENCE.
func (p *plan) fence(c command) pendingCall {
	r := commands.DecodeRequest(c.Args)
	if len(r.Inner) == len(r.Leased) || !p.mayProbe(r.Leased[1]) {
		return nil
	}
	check := p.probe(c.DB, commands.CheckFenceName, r.Leased[1], r.Leased[2])
	inner := p.splitCommand(parse(p.table, commands.Call{DB: c.DB, Args: slices.Concat(c.Args[:len(c.Args)-len(r.Leased)], r.Inner)}))
	if inner == nil {
		return nil
	}
	return func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		if refusal := probed.At(check); refusal.IsError() {
			return crossgroupstate.ConstantMerge(refusal), true
		}
		return inner(probed)
	}
}

// multiSet gives each group its pairs. If a key keeps the command from writing, only that key's group
// runs its part, which then has the reply.
func (p *plan) multiSet(c command) pendingCall {
	options := c.args[min(c.keys[len(c.keys)-1]+2, len(c.args)):]
	if c.spec.Name != "msetex" && len(c.args)%2 == 0 {
		return nil
	}
	has := func(option string) bool {
		return slices.ContainsFunc(options, func(o string) bool { return strings.EqualFold(o, option) })
	}
	types, nx, xx := p.probeTypes(c), c.spec.Name == "msetnx" || has("nx"), has("xx")
	return func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		obstacle := slices.IndexFunc(types, func(r crossgroupstate.Ref) bool {
			kind := probed.At(r).Str
			return kind == "lock" || nx && kind != "none" || xx && kind == "none"
		})
		pairs := map[int][]string{}
		for i, at := range c.keys {
			if group := types[i].Group; obstacle < 0 || group == types[obstacle].Group {
				pairs[group] = append(pairs[group], c.args[at:at+2]...)
			}
		}
		m := crossgroupstate.Merge{Kind: crossgroupstate.First}
		for _, s := range p.shares {
			head, own := c.args[:1:1], pairs[s.group]
			if c.spec.Name == "msetex" {
				head = append(head, strconv.Itoa(len(own)/2))
			}
			if own != nil {
				m.Of = append(m.Of, p.part(s.group, c.DB, slices.Concat(head, own, options)))
			}
		}
		return m, true
	}
}

func (p *plan) listMove(c command, from, to string) pendingCall {
	index, source, destination := map[string]string{"LEFT": "0", "RIGHT": "-1"}, c.args[1], c.args[2]
	if index[from] == "" || index[to] == "" {
		return nil
	}
	element, length := p.probe(c.DB, "lindex", source, index[from]), p.probe(c.DB, "llen", destination)
	return func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		switch e := probed.At(element); {
		case e.Kind != resp.BulkKind:
			return crossgroupstate.ConstantMerge(e), true
		case probed.At(length).IsError():
			return crossgroupstate.ConstantMerge(probed.At(length)), true
		case probed.At(length).Int == 0 && p.outOfHeadroom(c):
			return crossgroupstate.ConstantMerge(errs.OOM), true
		default:
			p.call(c.DB, to[:1]+"PUSH", destination, e.Str)
			p.call(c.DB, from[:1]+"POP", source)
			return crossgroupstate.ConstantMerge(e), true
		}
	}
}

func (p *plan) setMove(c command) pendingCall {
	source, destination, member := c.args[1], c.args[2], c.args[3]
	from, to, has := p.probe(c.DB, "scard", source), p.probe(c.DB, "scard", destination), p.probe(c.DB, "sismember", source, member)
	return func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		if probed.At(from).Int > 0 && probed.At(to).IsError() {
			return crossgroupstate.ConstantMerge(probed.At(to)), true
		}
		if probed.At(has).Int == 1 && probed.At(to).Int == 0 && p.outOfHeadroom(c) {
			return crossgroupstate.ConstantMerge(errs.OOM), true
		}
		if probed.At(has).Int == 1 {
			p.call(c.DB, "srem", source, member)
			p.call(c.DB, "sadd", destination, member)
		}
		return crossgroupstate.ConstantMerge(probed.At(has)), true
	}
}

// outOfHeadroom reports whether a move must not create its destination. Its parts cannot tell.
func (p *plan) outOfHeadroom(c command) bool {
	return (p.shortage|commands.DecodeRequest(c.Args).Shortage)&core.HeadroomFull != 0
}

// popFirst runs the command on the first key that exists, or else on the first of all.
func (p *plan) popFirst(c command) pendingCall {
	types := p.probeTypes(c)
	return func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		i := max(0, slices.IndexFunc(types, func(r crossgroupstate.Ref) bool { return probed.At(r).Str != "none" }))
		args := slices.Concat(c.args[:c.keys[0]], c.args[c.keys[i]:][:1], c.args[c.keys[0]+len(c.keys):])
		if strings.HasSuffix(c.spec.Name, "mpop") {
			args[c.keys[0]-1] = "1"
		}
		return crossgroupstate.Merge{Kind: crossgroupstate.First, Of: []crossgroupstate.Ref{p.part(types[i].Group, c.DB, args)}}, true
	}
}
