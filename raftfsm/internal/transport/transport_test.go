package transport

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestAMessageWaitsForANodeThatCannotBeReached(t *testing.T) {
	attempts := 0
	err := retryUnreachable(nil, func() error {
		if attempts++; attempts < 4 {
			return unreachableError{errors.New("connection refused")}
		}
		return nil
	})
	if err != nil || attempts != 4 {
		t.Errorf("%d attempts, %v", attempts, err)
	}
}

func TestAMessageThatFailedOtherwiseIsNotRepeated(t *testing.T) {
	broken := errors.New("broken pipe")
	attempts := 0
	err := retryUnreachable(nil, func() error { attempts++; return broken })
	if err != broken || attempts != 1 {
		t.Errorf("%d attempts, %v", attempts, err)
	}
}

func TestNoMessageOutlivesItsGroup(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	attempts := 0
	err := retryUnreachable(closed, func() error { attempts++; return unreachableError{errors.New("connection refused")} })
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
