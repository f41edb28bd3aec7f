// Package turns judges who was granted a lock when, over all clients of a run:
// fencing tokens grow with time, and who waited first is granted first. It does
// no I/O.
//
// The line of those who wait cannot be seen from outside, but LOCKINFO tells how
// many stand in it and who is the first. When as many wait as may wait, each of
// them does, and then everybody who asks later has to come later.
package turns

import (
	"cmp"
	"fmt"
	"slices"
)

// A Request is a LOCK. An owner has one at a time, and gives the lock back before
// the next; its name is not used again after a request that was lost.
type Request struct {
	Owner  string
	Call   int64 // ns
	Return int64 // ns
	Token  int64 // of the grant; 0 when there was none, or none is known of
	Lost   bool  // no reply came: the owner may stand in the line for ever
	Hurt   bool  // its node was under a fault: it may have been put out of the line, and come back
}

// A Look is a LOCKINFO.
type Look struct {
	Call, Return int64  // ns
	Token        int64  // of the holder; 0 if there was none
	Waiting      int    // in the line
	Next         string // the first of them
}

// Check finds what is wrong with the grants of one lock. It also counts the
// looks that told of an order.
func Check(requests []Request, looks []Look) (faults []string, told int) {
	requests = slices.SortedFunc(slices.Values(requests), func(a, b Request) int { return cmp.Compare(a.Call, b.Call) })
	h := &history{requests: requests, least: make([]*Request, len(requests)+1)}
	for i := range slices.Backward(requests) {
		h.least[i] = h.least[i+1]
		if r := &requests[i]; r.Token != 0 && (h.least[i] == nil || r.Token < h.least[i].Token) {
			h.least[i] = r
		}
	}
	h.tokens()
	for _, l := range looks {
		if h.look(l) {
			told++
		}
	}
	return h.faults, told
}

type history struct {
	requests []Request  // by the time of their call
	least    []*Request // from each request on, the one with the smallest token
	faults   []string
}

func (h *history) fault(format string, args ...any) {
	h.faults = append(h.faults, fmt.Sprintf(format, args...))
}

// after is the request with the smallest token of those that were called after a
// time; nil if there is none.
func (h *history) after(at int64) *Request {
	i, _ := slices.BinarySearchFunc(h.requests, at, func(r Request, at int64) int {
		if r.Call <= at {
			return -1
		}
		return 1
	})
	return h.least[i]
}

// tokens checks that each is granted once, and is larger than those of all
// grants before it.
func (h *history) tokens() {
	owners := map[int64]string{}
	for i := range h.requests {
		r := &h.requests[i]
		if r.Token == 0 {
			continue
		}
		if other, granted := owners[r.Token]; granted && other != r.Owner {
			h.fault("token %d was granted to %s and to %s", r.Token, other, r.Owner)
		}
		owners[r.Token] = r.Owner
		if later := h.after(r.Return); later != nil && later.Token <= r.Token {
			h.fault("%s was granted token %d, and %s, which asked later, %d", r.Owner, r.Token, later.Owner, later.Token)
		}
	}
}

// look tells whether a look told of an order, which it checks.
func (h *history) look(l Look) bool {
	maybe := map[string]*Request{} // by owner, those that may have waited; nil where nothing is owed to them
	for i := range h.requests {
		r := &h.requests[i]
		if r.Call > l.Return {
			break
		}
		if !r.Lost && r.Return < l.Call {
			continue
		}
		_, more := maybe[r.Owner]
		if maybe[r.Owner] = r; more || r.Lost || r.Hurt {
			maybe[r.Owner] = nil
		}
	}
	if first := maybe[l.Next]; l.Token != 0 && first != nil && first.Token > l.Token && first.Call < l.Call && first.Return > l.Return {
		h.noneBetween(l.Token, first)
	}
	if l.Waiting != len(maybe) || l.Waiting == 0 {
		return false
	}
	later := h.after(l.Return)
	for _, r := range maybe {
		if r != nil && r.Token != 0 && later != nil && later.Token < r.Token {
			h.fault("%s waited at %d, and was granted token %d after %s, which asked at %d and got %d",
				r.Owner, l.Return, r.Token, later.Owner, later.Call, later.Token)
		}
	}
	return true
}

// noneBetween checks that nobody was granted the lock between a holder and who
// was the next to get it.
func (h *history) noneBetween(holder int64, next *Request) {
	for i := range h.requests {
		if r := &h.requests[i]; r.Owner != next.Owner && r.Token > holder && r.Token < next.Token {
			h.fault("%s was the first in the line behind token %d, and %s was granted %d before it got %d",
				next.Owner, holder, r.Owner, r.Token, next.Token)
		}
	}
}
