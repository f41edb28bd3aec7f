package lua

// A short script spends much of its time allocating a few small objects, such as KEYS and ARGV. So a
// machine keeps the first ones of a run for the next. The memory account is the same either way.
const (
	recycledObjects = 64 // of each type
	// recycledBytes is what a run may allocate until the machine lets go of its objects. They would
	// otherwise keep values in memory that the account has released.
	recycledBytes = 64 << 10
	smallTable    = 4 // list elements or entries
)

// recycler holds those objects.
type recycler struct {
	on        bool
	tables    spares[Table]
	lists     spares[[smallTable]Value]
	entries   spares[[smallTable]entry]
	functions spares[Function]
	cells     spares[cell]
}

// spares are objects of one type, of which the first are in use and the others are zero.
type spares[T any] struct {
	all  []*T
	used int
}

// take returns a zero object, which is remembered if recycle is set and there is room.
func (s *spares[T]) take(recycle bool) *T {
	if s.used == len(s.all) {
		if !recycle || s.used == recycledObjects {
			return new(T)
		}
		s.all = append(s.all, new(T))
	}
	s.used++
	return s.all[s.used-1]
}

func (s *spares[T]) reset() {
	var zero T
	for _, p := range s.all[:s.used] {
		*p = zero
	}
	s.used = 0
}

// Recycle lets the machine reuse the values that it makes from now on, at the next call. The host
// must then hold none of them, not even in an Error.
func (m *Machine) Recycle() {
	r := &m.recycler
	r.on = true
	r.tables.reset()
	r.lists.reset()
	r.entries.reset()
	r.functions.reset()
	r.cells.reset()
}

func (r *recycler) table() *Table       { return r.tables.take(r.on) }
func (r *recycler) function() *Function { return r.functions.take(r.on) }
func (r *recycler) cell() *cell         { return r.cells.take(r.on) }

// list returns an empty list with exactly that capacity.
func (r *recycler) list(room int) []Value {
	if room > smallTable || !r.on {
		return make([]Value, 0, room)
	}
	return r.lists.take(true)[:0:room]
}

// entryList is list for entries.
func (r *recycler) entryList(room int) []entry {
	if room > smallTable || !r.on {
		return make([]entry, 0, room)
	}
	return r.entries.take(true)[:0:room]
}
