package follow

import (
	"fmt"
	"slices"
	"strings"
)

// clockMargin allows for the difference between TIME and the time of a log entry, in ms.
const clockMargin = 250

type key struct {
	db   int
	name string
}

// String names the key in messages.
func (k key) String() string { return fmt.Sprintf("%.100q in database %d", k.name, k.db) }

// expiry holds lower bounds, in Unix ms, for when a key and the first of its fields
// expire; 0 is never. A bound that is too early only causes a needless copy.
type expiry struct{ key, field int64 }

func (e expiry) due(now int64) bool { return passed(earliest(e.key, e.field), now) }

func passed(deadline, now int64) bool { return deadline != 0 && deadline <= now+clockMargin }

func earliest(deadlines ...int64) (first int64) {
	for _, d := range deadlines {
		if first == 0 || d != 0 && d < first {
			first = d
		}
	}
	return first
}

// keyset is what the import knows about the keys in coordd.
type keyset struct {
	owned   map[key]expiry // written by the import, which may therefore change them
	stale   map[key]bool   // true: to stay stale after the copy in progress
	skipped map[key]bool   // left out with --skip-unsupported
}

func newKeyset() keyset { return keyset{map[key]expiry{}, map[key]bool{}, map[key]bool{}} }

func (s keyset) owns(k key) bool {
	_, ok := s.owned[k]
	return ok
}

func (s keyset) isStale(k key) bool {
	_, ok := s.stale[k]
	return ok
}

// markStale marks the keys of one command. If only some were stale, all wait for the
// next copy: copied in turns, they would keep making each other stale.
func (s keyset) markStale(keys ...key) {
	if slices.ContainsFunc(keys, func(k key) bool { return !s.isStale(k) }) {
		for _, k := range keys {
			s.stale[k] = true
		}
	}
}

// mayHaveExpired reports whether an expiry in coordd can have changed the result of o.
func (s keyset) mayHaveExpired(o op, now int64) bool {
	return !o.overwrites() && slices.ContainsFunc(o.keys, func(k key) bool { return s.owned[k].due(now) })
}

// track records the deadlines that a replayed command has set.
func (s keyset) track(o op) {
	first := o.keys[0]
	e := s.owned[first]
	if o.overwrites() {
		e = expiry{}
	}
	switch o.args[0] {
	case "SET":
		e.key = earliest(e.key, optionDeadline(o.args[3:]))
	case "PEXPIREAT":
		e.key = max(integer(o.args[2]), 1)
	case "PERSIST":
		e.key = 0
	case "HSETEX":
		e.field = earliest(e.field, optionDeadline(o.args[2:]))
	case "HPEXPIREAT":
		e.field = earliest(e.field, max(integer(o.args[2]), 1))
	case "RENAME", "RENAMENX", "COPY", "MOVE":
		s.owned[o.keys[1]] = e
	}
	s.owned[first] = e
}

// optionDeadline returns the argument of the first PXAT, or 0.
func optionDeadline(options []string) int64 {
	if i := indexOption(options, "PXAT"); i >= 0 && i+1 < len(options) {
		return max(integer(options[i+1]), 1)
	}
	return 0
}

func indexOption(options []string, names ...string) int {
	return slices.IndexFunc(options, func(option string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(option, name) })
	})
}
