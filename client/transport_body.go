package client

import (
	"io"
	"net/http"
	"sync"
)

// sharedBody lets a request's body go to the next member if no attempt has read it. net/http closes a body
// after a failure, and may still use it once RoundTrip has returned, so each attempt gets a loan.
// nil stands for a request without a body.
type sharedBody struct {
	body io.ReadCloser

	mu      sync.Mutex // guards all below
	loan    *bodyLoan  // the one that may read; nil if it has been closed or taken back
	touched bool       // a read has begun
	final   bool       // no attempt follows
	closed  bool
}

func newSharedBody(body io.ReadCloser) *sharedBody {
	if !hasBody(body) {
		return nil
	}
	return &sharedBody{body: body}
}

// lend returns the body of an attempt.
func (b *sharedBody) lend() io.ReadCloser {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.loan = &bodyLoan{b}
	return b.loan
}

// takeBack ends the loan if the body is still unread, and reports whether it is.
func (b *sharedBody) takeBack() bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.touched {
		b.loan = nil
	}
	return !b.touched
}

// giveUp has the body closed as soon as its last attempt is done with it.
func (b *sharedBody) giveUp() {
	if b != nil {
		_ = b.update(func() { b.final = true })
	}
}

// update makes a change, and closes the body if it is of no further use. Closing interrupts a read in progress.
func (b *sharedBody) update(change func()) error {
	b.mu.Lock()
	change()
	closes := b.loan == nil && (b.final || b.touched) && !b.closed
	b.closed = b.closed || closes
	b.mu.Unlock()
	if !closes {
		return nil
	}
	return b.body.Close()
}

type bodyLoan struct{ of *sharedBody }

func (l *bodyLoan) Read(p []byte) (int, error) {
	b := l.of
	b.mu.Lock()
	valid := b.loan == l
	b.touched = b.touched || valid
	b.mu.Unlock()
	if !valid {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.body.Read(p)
}

func (l *bodyLoan) Close() error {
	b := l.of
	return b.update(func() {
		if b.loan == l {
			b.loan = nil
		}
	})
}
