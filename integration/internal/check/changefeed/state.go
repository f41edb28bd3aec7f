// Package changefeed checks what watchers receive from CHANGES.
//
// Keys are divided into streams. A stream has one hash tag and one writer, whose
// transactions are numbered. The contents after transaction n depend only on n, and
// contain n. A watcher's state can therefore be compared with the server's at any
// cursor, without asking the server and without keeping a history.
package changefeed

import (
	"fmt"
	"maps"

	"coordd/resp"
)

// An Event is one element of a CHANGES reply. Parts that do not apply are empty.
type Event struct {
	Revision                       int64
	Kind, Key, Member, Value, Type string
}

// ParseReply decodes a reply to CHANGES.
func ParseReply(r resp.Reply) (cursor string, events []Event, err error) {
	if len(r.Elems) != 2 || r.Elems[0].Str == "" || r.Elems[1].Kind != resp.ArrayKind {
		return "", nil, fmt.Errorf("the reply is not a cursor and a list of events: %+v", r)
	}
	for _, e := range r.Elems[1].Elems {
		f := e.Elems
		if len(f) != 6 || f[0].Kind != resp.IntKind {
			return "", nil, fmt.Errorf("malformed event: %+v", e)
		}
		events = append(events, Event{f[0].Int, f[1].Str, f[2].Str, f[3].Str, f[4].Str, f[5].Str})
	}
	return r.Elems[0].Str, events, nil
}

// A value is the contents of a key. A string is stored as the member "".
type value struct {
	typ     string
	members map[string]string
}

// A state maps keys to their contents.
type state map[string]value

func (s state) equal(other state) bool {
	return maps.EqualFunc(s, other, func(a, b value) bool { return a.typ == b.typ && maps.Equal(a.members, b.members) })
}

func (s state) apply(e Event) error {
	v, exists := s[e.Key]
	switch {
	case e.Kind == "del" && e.Member == "":
		delete(s, e.Key)
	case e.Kind == "del":
		delete(v.members, e.Member)
	case e.Kind != "set":
		return fmt.Errorf("no write causes the event %+v", e)
	case exists && v.typ != e.Type:
		return fmt.Errorf("%+v changes the type of a %s without a del", e, v.typ)
	default:
		if !exists {
			v = value{e.Type, map[string]string{}}
			s[e.Key] = v
		}
		if e.Type == "lock" {
			e.Value = "" // tokens cannot be predicted
		}
		v.members[e.Member] = e.Value
	}
	return nil
}
