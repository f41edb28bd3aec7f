package transport

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	minRetryDelay = 10 * time.Millisecond // doubles with each attempt
	maxRetryDelay = 250 * time.Millisecond
)

// errMoved makes raft look up the node's address again.
var errMoved = errors.New("the node has changed its address or left")

// retry repeats attempt until it succeeds, for as long as this node leads the term and the
// follower is at addr. Raft must not see the failures: its backoff grows to 10 s and cannot be
// interrupted, so a node that returned would have to wait.
func (t *Transport) retry(id raft.ServerID, addr raft.ServerAddress, term uint64, attempt func() error) error {
	for pause := minRetryDelay; ; pause = min(2*pause, maxRetryDelay) {
		switch err := attempt(); {
		case err == nil || errors.Is(err, raft.ErrLogNotFound) || !t.leads(term):
			return err
		case t.moved(id, addr):
			return errMoved
		case !t.sleep(pause):
			return err
		}
	}
}

// sleep returns false if the transport closes first.
func (t *Transport) sleep(d time.Duration) bool {
	select {
	case <-t.cfg.Closed:
		return false
	case <-time.After(d):
		return true
	}
}

// moved reports whether the configuration no longer has the node at addr.
func (t *Transport) moved(id raft.ServerID, addr raft.ServerAddress) bool {
	r := t.served.Load()
	return r != nil && !slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == id && s.Address == addr
	})
}

// dialError marks a request that was not sent.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// retryStale repeats a request that failed at once, as it does on a pooled connection to a node
// that has restarted. Each failure removes one such connection. Raft's errors do not tell the
// cause, but every request is safe to repeat.
func retryStale(send func() error) error {
	began := time.Now()
	for stale := 0; ; stale++ {
		err := send()
		if err == nil || stale == maxPool || errors.As(err, &dialError{}) || time.Since(began) > time.Second {
			return err
		}
	}
}
