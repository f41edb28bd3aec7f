package streams

import (
	"coordd/store"
	"coordd/store/stream"
)

// A group's entries-read counter is valid only while no unread entry has been
// deleted. These functions give the same results as Redis, even where more could be
// derived.

// readUpTo is how many entries of the stream the group has read when it gets
// the one of an id, or Unknown.
func readUpTo(s *store.Stream, g *stream.Group, id stream.ID) int64 {
	switch {
	case g.Read() != stream.Unknown && !g.Last().Before(s.First()) && !removedSince(s, g.Last()):
		return g.Read() + 1
	case s.Added() != 0: // XSETID can make it pass the largest number there is
		return entriesUpTo(s, id)
	}
	return g.Read()
}

// removedSince reports whether entries may be missing from an id on.
func removedSince(s *store.Stream, id stream.ID) bool {
	return hasGap(s) && !s.Deleted().Before(id)
}

// hasGap reports whether entries may be missing after the first one.
func hasGap(s *store.Stream) bool {
	return s.Len() > 0 && s.Deleted() != stream.ID{} && !s.Deleted().Before(s.First())
}

// entriesUpTo is how many entries were ever added up to an id, or Unknown. It
// can be told at the ends of the stream.
func entriesUpTo(s *store.Stream, id stream.ID) int64 {
	switch order := id.Compare(s.Last()); {
	case s.Added() == 0:
		return 0
	case s.Len() == 0 && order <= 0, order == 0:
		return s.Added()
	case order > 0:
		return stream.Unknown
	}
	if hasGap(s) {
		return stream.Unknown
	}
	switch order := id.Compare(s.First()); {
	case order < 0:
		return s.Added() - int64(s.Len())
	case order == 0:
		return s.Added() - int64(s.Len()) + 1
	}
	return stream.Unknown
}

// lagOf returns the number of entries that the group has yet to read, if known.
func lagOf(s *store.Stream, g *stream.Group) (lag int64, known bool) {
	if s.Len() == 0 || s.Added() == 0 {
		return 0, true
	}
	if g.Last().Before(s.First()) && !hasGap(s) {
		return int64(s.Len()), true
	}
	read := g.Read()
	if read == stream.Unknown || removedSince(s, g.Last()) {
		read = entriesUpTo(s, g.Last())
	}
	return s.Added() - read, read != stream.Unknown
}
