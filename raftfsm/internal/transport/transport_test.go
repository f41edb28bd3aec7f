package transport

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft must not see the failures, however many there are: it would back off for 10 s.
func TestAMessageWaitsForANodeThatCannotBeReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := time.Now().Add(time.Hour)
		err := newLeader(t).retry("b", "b:1", 1, func() error {
			if time.Now().Before(back) {
				return errors.New("broken pipe")
			}
			return nil
		})
		if late := time.Since(back); err != nil || late > maxRetryDelay {
			t.Errorf("%v, %v after the node returned", err, late)
		}
	})
}

func TestNoMessageOutlivesItsGroup(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	attempts, trans := 0, &Transport{cfg: Config{Closed: closed}}
	err := trans.retry("b", "b:1", 1, func() error { attempts++; return errors.New("connection refused") })
	if err == nil || attempts != 1 {
		t.Errorf("%d attempts, %v", attempts, err)
	}
}

// logsFrom returns n entries that each hold one byte more than size.
func logsFrom(first, n uint64, size int) (logs []*raft.Log) {
	for i := range n {
		logs = append(logs, &raft.Log{Index: first + i, Data: make([]byte, size+1)})
	}
	return logs
}
