package config

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/state/decided"
	"coordd/internal/resputil"
	"coordd/resp"
)

// change is one pair of a CONFIG SET.
type change struct {
	asked string // the name as the client wrote it
	text  string
	Setting
}

// set changes all settings that are named, or none. Names are judged before
// values, as in Redis. What concerns the cluster is decided first, since that
// alone can still fail; a node that ends in between has changed nothing of its
// own, which it would not remember in any case. A password is an entry of its own,
// before that of other settings of the cluster.
func (w *words) set(client *core.Client, args []string) resp.Reply {
	changes, refusal := w.name(args[2:])
	if refusal.IsError() {
		return refusal
	}
	here, everywhere := map[string]string{}, map[string]string{}
	var secret *string
	for _, c := range changes {
		now := w.Settings.Get(c.Name)
		value, wrong := c.Kind.parse(c.text, now)
		switch {
		case wrong != "":
			return failed(c.asked, wrong)
		case c.Scope == fixed && value != now:
			return failed(c.asked, "it is always '"+now+"' in coordd: "+c.Doc)
		case c.Scope == Password:
			secret = &value
		case c.Scope.Shared():
			everywhere[c.Name] = value
		default:
			here[c.Name] = value
		}
	}
	done, wrong := w.Prepare(here)
	if wrong != "" {
		return failed(changes[0].asked, wrong)
	}
	if secret != nil {
		if reply := w.SetPassword(client, args, *secret); reply.IsError() {
			return reply
		}
	}
	if len(everywhere) > 0 {
		if refusal := w.Still(client, args); refusal.IsError() {
			return refusal
		}
		if reply := w.Decide(decided.ChangeSettings(everywhere)); reply.IsError() {
			return reply
		}
	}
	w.Settings.setHere(here)
	done()
	for _, c := range changes {
		if c.Scope.Shared() && w.SharedSet != nil {
			w.SharedSet(c.Name)
		}
	}
	return resp.OK
}

// name finds the settings that are named.
func (w *words) name(pairs []string) ([]change, resp.Reply) {
	if len(pairs)%2 != 0 {
		return nil, resputil.ErrSyntax
	}
	var changes []change
	for i := 0; i < len(pairs); i += 2 {
		p, known := w.Settings.find(pairs[i])
		again := func(c change) bool { return strings.EqualFold(c.asked, pairs[i]) }
		switch {
		case !known:
			return nil, resp.Error("ERR Unknown option or number of arguments for CONFIG SET - '" + resputil.OneLine(pairs[i]) + "'")
		case p.Scope == Immutable:
			return nil, failed(pairs[i], "can't set immutable config")
		case slices.ContainsFunc(changes, again):
			return nil, failed(pairs[i], "duplicate parameter")
		}
		changes = append(changes, change{pairs[i], pairs[i+1], p})
	}
	return changes, resp.Reply{}
}

// failed is the answer to a setting that is not changed.
func failed(name, why string) resp.Reply {
	return resp.Error("ERR CONFIG SET failed (possibly related to argument '" + resputil.OneLine(name) + "') - " + resputil.OneLine(why))
}

// setHere changes settings of this node.
func (s *Settings) setHere(values map[string]string) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.change(values)
}
