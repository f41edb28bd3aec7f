package store

import (
	"coordd/internal/budget"
	"coordd/store/internal/seq"
	"coordd/store/stream"
)

// Groups counts the groups.
func (s *Stream) Groups() int {
	if s == nil {
		return 0
	}
	return seq.Len(&s.groups)
}

// EachGroup visits the groups in the order of their names.
func (s *Stream) EachGroup(f func(g *stream.Group)) {
	if s == nil {
		return
	}
	seq.Each(&s.groups, 0, seq.Len(&s.groups), func(g *stream.Group) bool {
		s.account.Visit(len(g.Name()))
		f(s.forReading(g))
		return true
	})
}

// findGroup is the place of a group, or the one it would have.
func (s *Stream) findGroup(name string) (at seq.Cursor, g *stream.Group) {
	at = seq.Search(&s.groups, func(g *stream.Group) bool { return g.Name() < name })
	if at != seq.End(&s.groups) {
		if g = seq.Get(&s.groups, at); g.Name() == name {
			return at, g
		}
	}
	return at, nil
}

// Group is a group for reading; nil when there is none of this name.
func (s *Stream) Group(name string) *stream.Group {
	if s == nil {
		return nil
	}
	_, g := s.findGroup(name)
	return s.forReading(g)
}

// OpenGroup is a group for changing; nil when there is none of this name.
func (s *Stream) OpenGroup(name string) *stream.Group {
	s.mustBeOpen()
	at, g := s.findGroup(name)
	if g == nil {
		return nil
	}
	opened := g.Open(s.own, (*groupHost)(&s.object))
	if opened != g {
		seq.Replace(&s.groups, at, opened)
	}
	return opened
}

// MakeGroup makes a group, which has read up to an id, the read-th (or Unknown)
// entry of the stream. False when there is one of this name.
func (s *Stream) MakeGroup(name string, last stream.ID, read int64) bool {
	s.mustBeOpen()
	at, g := s.findGroup(name)
	if g != nil {
		return false
	}
	g = stream.NewGroup(s.own, name, last, read)
	s.account.Write(g.Price())
	seq.Insert(&s.groups, at, g)
	return true
}

// RemoveGroup takes a group away, and tells whether it was there. This one is a
// change of the key: clients that are blocked on the group must wake.
func (s *Stream) RemoveGroup(name string) bool {
	s.mustBeOpen()
	at, g := s.findGroup(name)
	if g == nil {
		return false
	}
	s.change()
	s.account.Remove(1, g.Price())
	seq.Remove(&s.groups, at)
	return true
}

// forReading returns a group, which may be nil, in a form that charges the stream's Account.
func (s *Stream) forReading(g *stream.Group) *stream.Group {
	if g == nil || !s.account.Counting() {
		return g
	}
	return g.ReadBy((*groupHost)(&s.object))
}

// groupHost is a stream's object as its groups see it.
type groupHost object

func (h *groupHost) MustBeOpen()              { (*object)(h).mustBeOpen() }
func (h *groupHost) Account() *budget.Account { return h.account }
