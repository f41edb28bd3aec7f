package raftfsm

import (
	"context"
	"sync"
	"time"
)

// Looping marks the context of what a client asks that is in a loop: it has asked
// again as soon as it was answered, time after time, and so it will now. Others are
// answered at once. The mark may be wrong, which costs who waits beside it a moment.
func Looping(ctx context.Context) context.Context {
	return context.WithValue(ctx, looping{}, true)
}

type looping struct{}

// ofLoops is how many of n requests with a context are of clients in a loop: all or none.
func ofLoops(ctx context.Context, n int) int {
	if ctx.Value(looping{}) == nil {
		return 0
	}
	return n
}

// pace says how long a batch may wait for more. Clients in a loop come back as soon as
// they are answered, so a moment's patience makes the next batch larger, which makes
// each request in it cheaper: fewer syncs, messages and wake-ups. Nobody else is waited
// for, since who comes or not has nothing to do with the last answers. After patience
// that was in vain, batches leave without it for a while.
type pace struct {
	mu     *sync.Mutex // of the batch's owner; guards all below, and is held for all but wait
	most   int         // worth waiting for
	back   int         // how many of clients in a loop the next batch has
	away   int         // how many of them the last one had
	due    int         // how many seem to be on their way to the next one, or there
	wanted int         // wait ends when so many are back; 0: nobody waits

	answered time.Time // when the answers of the last batch went out
	misses   int       // times that patience was in vain, without a break
	skip     int       // batches that leave without patience yet

	full chan struct{} // capacity 1: as many as wanted are back
}

const (
	maxPatience = 2 * time.Millisecond // counted from the answers
	// On a busy machine the clients take longer to return. The wait goes on while one arrives in
	// each arrivalGap, up to maxBatchDelay.
	arrivalGap    = time.Millisecond
	maxBatchDelay = 8 * time.Millisecond

	maxMisses = 8 // 2^8 batches without patience
)

func newPace(mu *sync.Mutex, most int) pace {
	return pace{mu: mu, most: most, full: make(chan struct{}, 1)}
}

// came notes that n more of clients in a loop are in the next batch.
func (p *pace) came(n int) {
	p.back += n
	if p.wanted > 0 && p.back >= p.wanted {
		p.wanted = 0
		poke(p.full)
	}
}

// leaves notes that all who are there leave, as one batch. Nobody else is due until a batch ends.
func (p *pace) leaves() { p.away, p.back, p.due = p.back, 0, 0 }

// ends notes that the batch under way was answered.
func (p *pace) ends() { p.answered, p.due = time.Now(), p.away+p.back }

// wait returns when a batch may leave. It takes mu itself.
func (p *pace) wait(quit <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, patience := p.goal()
	if p.back >= n {
		return
	}
	p.wanted = n
	t := time.NewTimer(patience)
	defer t.Stop()
	for began := p.back; ; t.Reset(arrivalGap) {
		before := p.back
		p.mu.Unlock()
		select {
		case <-p.full:
		case <-t.C:
		case <-quit:
		}
		p.mu.Lock()
		if p.wanted == 0 || p.back == before || time.Since(p.answered) >= maxBatchDelay {
			p.gathered(2*(p.back-began) >= n-began)
			return
		}
	}
}

// gathered ends a wait. It has paid if most of the missing clients came.
func (p *pace) gathered(paid bool) {
	p.wanted = 0
	select {
	case <-p.full: // the last came with the timeout
	default:
	}
	if paid {
		p.misses = 0
		return
	}
	p.misses = min(p.misses+1, maxMisses)
	p.skip = 1<<p.misses - 1
}

// goal is how many a batch should wait for, at most for patience: 0 where nobody is
// expected.
func (p *pace) goal() (n int, patience time.Duration) {
	if p.skip > 0 {
		p.skip--
		return 0, 0
	}
	since := time.Since(p.answered)
	if since >= maxBatchDelay {
		return 0, 0
	}
	return min(p.due, p.most), max(maxPatience-since, arrivalGap)
}
