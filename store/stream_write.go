package store

import (
	"slices"

	"coordd/store/internal/cow"
	"coordd/store/stream"
)

// mutable makes a node one that s may change.
func (s *Stream) mutable(i int) *stream.Node {
	if n := s.nodes[i]; n.Owner != s.own {
		s.nodes[i] = n.CopyFor(s.own)
	}
	return s.nodes[i]
}

// Append adds an entry, whose id must be above Last; fields are fields and
// values by turns, at least one pair.
func (s *Stream) Append(id stream.ID, fields []string) {
	s.change()
	if !s.last.Before(id) {
		panic("store: ids of a stream must rise")
	}
	last := len(s.nodes) - 1
	if last < 0 || s.nodes[last].Full(fields, s.nodeLimits) {
		if last >= 0 {
			s.seal(last)
		}
		s.nodes = append(s.nodes, stream.NewNode(s.own, id, fields))
		last++
		s.textBytes += nodeTextBytes(s.nodes[last])
		s.account.Write(namesPrice(s.nodes[last]))
	}
	node := s.mutable(last)
	before := node.Entries.Bytes()
	node.Add(id, fields)
	s.textBytes += node.Entries.Bytes() - before
	s.account.Write(entriesPrice(node, node.Entries.Len()-1, node.Entries.Len()))
	s.n++
	s.added++
	s.last = id
}

// seal frees the spare capacity of a full node.
func (s *Stream) seal(i int) {
	if n := s.nodes[i]; n.Owner == s.own {
		n.Entries.Shrink()
	}
}

// Remove takes an entry out and tells whether it was there.
func (s *Stream) Remove(id stream.ID) bool {
	node, at, found := s.find(id)
	if !found {
		return false
	}
	s.change()
	if s.nodes[node].Entries.Len() == 1 {
		s.account.Remove(1, nodePrice(s.nodes[node]))
		s.textBytes -= nodeTextBytes(s.nodes[node])
		s.nodes = cow.Delete(s.nodes, node, node+1)
	} else {
		s.take(node, at, at+1)
	}
	s.n--
	if s.deleted.Before(id) {
		s.deleted = id
	}
	return true
}

// take removes the entries [from, to) of a node.
func (s *Stream) take(node, from, to int) {
	s.account.Remove(to-from, entriesPrice(s.nodes[node], from, to))
	before := s.nodes[node].Entries.Bytes()
	s.mutable(node).Take(from, to)
	s.textBytes -= before - s.nodes[node].Entries.Bytes()
}

// StreamTrim says what Trim takes away.
type StreamTrim struct {
	ByID   bool      // what is before MinID, else what is more than MaxLen entries
	MinID  stream.ID // the threshold with ByID
	MaxLen int       // the threshold without ByID
	About  bool      // only whole nodes: some that should go may stay
	Limit  int       // with About: go no further than so many entries; 0 is no limit
	Refs   RefPolicy
}

// Trim takes entries away from the front and tells how many.
func (s *Stream) Trim(t StreamTrim) (removed int) {
	s.mustBeOpen()
	if t.Refs != KeepRefs {
		return s.trimEntries(t)
	}
	for len(s.nodes) > 0 && (t.ByID || s.n > t.MaxLen) {
		live := s.nodes[0].Entries.Len()
		if t.Limit > 0 && removed+live > t.Limit {
			break
		}
		if !t.whole(s, s.nodes[0]) {
			if !t.About {
				removed += s.trimFirst(t)
			}
			break
		}
		if s.account.Counting() {
			s.account.Remove(live, nodePrice(s.nodes[0]))
		}
		s.textBytes -= nodeTextBytes(s.nodes[0])
		s.nodes[0] = nil
		s.nodes = s.nodes[1:]
		s.n -= live
		removed += live
	}
	if removed > s.n { // the table still has room for the nodes that were dropped
		s.nodes = slices.Clone(s.nodes)
	}
	s.dirty = s.dirty || removed > 0
	return removed
}

// whole tells whether all of a node is to go. Of a node that ends with an
// entry removed since, that entry's id counts, as in Redis.
func (t *StreamTrim) whole(s *Stream, n *stream.Node) bool {
	if t.ByID {
		return n.Last.Before(t.MinID)
	}
	return s.n-n.Entries.Len() >= t.MaxLen
}

// trimFirst takes away the head of the first node.
func (s *Stream) trimFirst(t StreamTrim) (removed int) {
	if t.ByID {
		removed = s.nodes[0].Search(t.MinID)
	} else {
		removed = s.n - t.MaxLen
	}
	if removed > 0 {
		s.take(0, 0, removed)
		s.n -= removed
	}
	return removed
}

// SetID sets Last, Added and Deleted; last must not be before Top. It does not
// change the key's version: in Redis, too, a client that watches the key does not
// hear of it.
func (s *Stream) SetID(last stream.ID, added int64, deleted stream.ID) {
	s.mustBeOpen()
	if s.n > 0 && last.Before(s.Top()) {
		panic("store: last id of a stream before its top entry")
	}
	// A node may have had higher ids, which are gone; those that come must not be
	// put behind them.
	for i := len(s.nodes) - 1; i >= 0 && last.Before(s.nodes[i].Last); i-- {
		if s.nodes[i].Entries.Len() == 0 {
			for _, dropped := range s.nodes[i:] {
				s.textBytes -= nodeTextBytes(dropped)
			}
			s.nodes = s.nodes[:i]
		} else {
			s.mutable(i).Last = last
		}
	}
	s.last, s.added, s.deleted = last, added, deleted
}
