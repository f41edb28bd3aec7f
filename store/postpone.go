package store

import (
	"encoding/binary"
	"slices"
)

// From features.V6 the lease clock runs during a slow command, and only expiry waits: a deadline that falls
// into the command's window is due when that window ends. Later windows do not move it again, so slow
// commands do not add up.

// windowsKey, in Transactions, has the windows. head.windows is a copy.
const windowsKey = "postponed"

// heldWindowAge is how long (ms) an ended window is kept while keys are held, for AsOf, or while slots
// are staged, because Activate sets the lease clock back.
const heldWindowAge = 60_000

// window is a span of the lease clock. It includes neither end.
type window struct {
	id          uint64
	from, until int64
}

// windows is an encoded list. It is a string, so that a head can be copied and compared.
type windows string

const windowBytes = 24

func (ws windows) each(yield func(window) bool) {
	for ; len(ws) >= windowBytes; ws = ws[windowBytes:] {
		field := func(at int) uint64 { return binary.BigEndian.Uint64([]byte(ws[at : at+8])) }
		if !yield(window{field(0), int64(field(8)), int64(field(16))}) {
			return
		}
	}
}

// postponed returns the reading of the lease clock at which a deadline on it is due.
func (ws windows) postponed(deadline int64) int64 {
	due := deadline
	for w := range ws.each {
		if w.from < deadline {
			due = max(due, w.until)
		}
	}
	return due
}

// PostponeLeases keeps what would expire on the lease clock within ms until that time has passed. Another
// call with the same id before then keeps it longer. It requires features.V6.
func (c Clocks) PostponeLeases(id uint64, ms int64) {
	now := c.tx.s.head.reading(LeaseClock)
	list := slices.Collect(c.tx.s.head.windows.each)
	if i := slices.IndexFunc(list, func(w window) bool { return w.id == id && w.until > now }); i >= 0 {
		list[i].until = max(list[i].until, now+ms)
	} else {
		list = append(list, window{id, now, now + ms})
	}
	c.tx.s.setWindows(list)
}

// LeasesPostponed reports whether the time of a call to PostponeLeases is still running.
func (c Clocks) LeasesPostponed() bool {
	now := c.tx.s.head.reading(LeaseClock)
	return c.tx.s.head.windows.postponed(now+1) > now+1
}

// LeaseDue returns the reading of the lease clock at which a deadline on it expires.
func (c Clocks) LeaseDue(deadline int64) int64 { return c.tx.s.head.windows.postponed(deadline) }

// ExpiryPostponed reports whether PostponeLeases delays the first deadline of some database. It may be called
// at any time from any goroutine.
func (s *Store) ExpiryPostponed() bool { return s.postponed.Load() }

func (s *Store) dropEndedWindows() {
	if s.head.windows == "" {
		return
	}
	ended := s.head.reading(LeaseClock)
	if s.txs[0].Holds().Any() || s.slots.staged != nil {
		ended -= heldWindowAge
	}
	list := slices.Collect(s.head.windows.each)
	if kept := slices.DeleteFunc(list, func(w window) bool { return w.until <= ended }); len(kept) < len(list) {
		s.setWindows(kept)
		s.txs[0].Done()
	}
}

func (s *Store) setWindows(list []window) {
	var encoded []byte
	for _, w := range list {
		encoded = binary.BigEndian.AppendUint64(encoded, w.id)
		encoded = binary.BigEndian.AppendUint64(encoded, uint64(w.from))
		encoded = binary.BigEndian.AppendUint64(encoded, uint64(w.until))
	}
	s.head.windows = windows(encoded)
	if len(list) == 0 {
		s.txs[Transactions].Delete(windowsKey)
	} else {
		s.txs[Transactions].Set(windowsKey, string(encoded))
	}
	s.deadlinesChanged()
}

func (s *Store) loadWindows() {
	encoded, _ := s.transactionValue(windowsKey)
	s.head.windows = windows(encoded)
}
