package pick

import (
	"encoding/binary"
	"math"
	"math/bits"

	"coordd/commands/internal/handler"
)

const (
	// maxSmooth is the size of the largest pool that uses rotation at feature version 2.
	// A rotation rewrites the credit of every member after each change.
	maxSmooth = 128
	// maxDeferred limits the turns owed to one member.
	maxDeferred = 64
)

// schedule is weighted round robin for large pools. Every member has evenly spaced turns
// on a virtual clock, at a rate of its share and with the hash of its name as the phase:
// a turn falls wherever time*share passes the hash, modulo 2^64. A pick advances the clock
// to the next turn, with ties in name order.
//
// With integer weights the turns repeat every 2^(64-shift) ticks, in which each member has
// exactly its weight. A member's turns do not depend on the others, so rounds are exact
// straight after a change, and only the position has to be stored.
type schedule struct {
	pool     *pool
	time     uint64
	last     string  // the member picked at time
	retries  uint64  // picks with EXCLUDE so far
	deferred string  // encoded pairs of turns owed and member
	owed     []uint8 // deferred by index; nil unless the command has COUNT
}

// schedule reads the stored position.
func (p *pool) schedule() *schedule {
	s, text := &schedule{pool: p}, p.state.Rotation()
	if text == "" {
		return s
	}
	shift, text := handler.MustCutUvarint(text)
	s.time, text = handler.MustCutUvarint(text)
	s.retries, text = handler.MustCutUvarint(text)
	s.last, s.deferred = cutName(text)
	// Keep time*share when the shares have been rescaled.
	if by := p.shift - int(shift); by >= 0 {
		s.time >>= by
	} else {
		s.time = (s.time+1)<<-by - 1
	}
	return s
}

// save stores the position. The encoding is part of the snapshot format.
func (s *schedule) save() {
	b := binary.AppendUvarint(make([]byte, 0, 64), uint64(s.pool.shift))
	b = binary.AppendUvarint(b, s.time)
	b = binary.AppendUvarint(b, s.retries)
	b = append(appendName(b, s.last), s.deferred...)
	for i, turns := range s.owed {
		if turns > 0 {
			b = appendName(append(b, turns), s.pool.names[i])
		}
	}
	s.pool.state.SetRotation(string(b))
}

func appendName(b []byte, name string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(name))), name...)
}

func cutName(text string) (name, rest string) {
	n, text := handler.MustCutUvarint(text)
	return text[:n], text[n:]
}

// chooser returns the chooser for a command that picks n members.
func (s *schedule) chooser(n int, excluding bool) chooser {
	choose := s.next
	if excluding {
		choose = s.nextExcluding
	} else if n > 1 {
		choose = s.together()
	}
	return func(out []bool) int {
		i := choose(out)
		m := s.pool.names[i]
		standing := s.pool.state.Standing(m)
		standing.Picks++
		s.pool.state.SetStanding(m, standing)
		return i
	}
}

// wait returns the ticks until a member's next turn.
func (s *schedule) wait(i int) uint64 {
	share := uint64(s.pool.shares[i])
	left := s.pool.hashes[i] - s.time*share
	switch {
	case left >= share || s.pool.names[i] > s.last:
		return left / share
	case share == 1:
		return math.MaxUint64
	}
	ticks, _ := bits.Div64(1, left, share) // it has had the turn in this tick
	return ticks
}

// next advances to the next turn of a member that is not out. The turns that it passes
// over are deferred.
func (s *schedule) next(out []bool) int {
	p, best, soonest := s.pool, -1, uint64(math.MaxUint64)
	for i := 0; i < len(p.names); i = s.nextWithin(soonest, i+1) {
		if out != nil && out[i] {
			continue
		}
		if wait := s.wait(i); best < 0 || wait < soonest || wait == soonest && p.names[i] < p.names[best] {
			best, soonest = i, wait
		}
	}
	for i, picked := range out {
		if picked && s.wait(i) < soonest {
			more, _ := bits.Mul64(soonest-s.wait(i), uint64(p.shares[i]))
			s.owed[i] = uint8(min(uint64(s.owed[i])+1+more, maxDeferred))
		}
	}
	s.time, s.last = s.time+soonest, p.names[best]
	return best
}

// nextWithin skips, without dividing, the members from i on whose wait exceeds a limit.
func (s *schedule) nextWithin(limit uint64, i int) int {
	hashes, shares, time := s.pool.hashes, s.pool.shares, s.time
	for ; i < len(hashes) && limit < math.MaxUint64; i++ {
		share := uint64(shares[i])
		if high, low := bits.Mul64(limit+1, share); high != 0 || hashes[i]-time*share < low {
			break
		}
	}
	return i
}

// together is for a command that picks several distinct members. It serves deferred turns first.
func (s *schedule) together() chooser {
	s.owed = make([]uint8, len(s.pool.names))
	var waiting []int
	for s.deferred != "" {
		m, rest := cutName(s.deferred[1:])
		if i := s.pool.find(s.pool.state, m); i >= 0 {
			s.owed[i] = s.deferred[0]
			waiting = append(waiting, i)
		}
		s.deferred = rest
	}
	return func(out []bool) int {
		if len(waiting) == 0 {
			return s.next(out)
		}
		i := waiting[0]
		waiting = waiting[1:]
		s.owed[i]--
		return i
	}
}

// nextExcluding spreads picks with EXCLUDE over the remaining shares by the golden ratio
// sequence. Advancing the clock instead would starve members whose turns always fall to
// a client that excludes them.
func (s *schedule) nextExcluding(out []bool) int {
	const golden = 0x9e3779b97f4a7c15
	s.retries++
	at, _ := bits.Mul64(s.retries*golden, uint64(s.pool.totalWithout(out)))
	return s.pool.atShare(int64(at), out)
}
