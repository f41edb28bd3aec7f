package fanout

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"coordd/internal/slots"
)

// A SCAN cursor has one of two forms:
//
//   - the leading bits of a position, as a single group returns it (store.CursorOf);
//   - for a scan of some slots only, a position whose lowest bits are a tag (ScanScopes).
//     If that would look like the first form it is doubled and put above scanEnd, where a
//     JavaScript number still holds even values exactly.
const (
	slotShift   = 39 // of the slot in a position
	scanEnd     = slots.Count << slotShift
	cursorShift = 17
	shortEnd    = scanEnd >> cursorShift
	scanTags    = 128
)

var allSlots = slots.All()

// decodeCursor returns where a scan continues; scanEnd if the cursor is not valid. A scan
// whose order is not known starts again, which repeats keys but misses none.
func (c command) decodeCursor() (scope slots.Set, position uint64) {
	scope = allSlots
	scoped := c.Scope != nil
	text, _, _ := strings.Cut(c.args[1], "\x00") // as the handler does
	cursor, err := strconv.ParseUint(cmp.Or(strings.TrimPrefix(text, "+"), "0"), 10, 64)
	switch {
	case err != nil, cursor >= scanEnd+2*shortEnd, cursor >= scanEnd && !scoped:
		return scope, scanEnd
	case cursor == 0:
		// A client that scans master by master would miss slots that moved to a master it
		// has finished, or does not know. So the first scan after a move covers everything.
		if c.ScanEpoch == c.Epoch {
			scope = c.SlotsOf(c.Covered(c.spec))
		}
		c.ScanEpoch = c.Epoch
		return scope, 0
	case cursor < shortEnd:
		return scope, cursor << cursorShift
	case cursor >= scanEnd:
		cursor = (cursor - scanEnd) / 2
	}
	if scoped {
		tagged := c.Scans.scope(cursor % scanTags)
		if cursor -= cursor % scanTags; tagged != nil {
			return *tagged, cursor
		}
	}
	return scope, 0
}

func (c command) encodeCursor(scope *slots.Set, position uint64) uint64 {
	if *scope == allSlots {
		return position >> cursorShift
	}
	cursor := position - position%scanTags + c.Scans.tag(scope)
	if cursor < shortEnd {
		return scanEnd + 2*cursor
	}
	return cursor
}

// ScanScopes lets a SCAN keep the slots that it began with when leaders change or slots
// move. They do not fit into a cursor, so the cursor carries a tag for them. A scan with an
// unknown tag starts again over all slots.
type ScanScopes struct {
	mu     sync.Mutex // guards all below
	scopes [scanTags]*slots.Set
	last   int // the newest tag; the oldest is reused first
}

func (s *ScanScopes) tag(scope *slots.Set) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tag, known := range s.scopes {
		if known != nil && *known == *scope {
			return uint64(tag)
		}
	}
	if s.last == 0 {
		s.last = rand.IntN(scanTags) // so that tags from before a restart are likely unknown
	}
	s.last = s.last%(scanTags-1) + 1
	s.scopes[s.last] = new(*scope)
	return uint64(s.last)
}

func (s *ScanScopes) scope(tag uint64) *slots.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scopes[tag]
}
