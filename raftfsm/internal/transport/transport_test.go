package transport

import (
	"errors"
	"testing"
	"time"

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

// sent counts what a pipeline lets through.
type sent struct {
	raft.AppendPipeline
	messages int
}

func (s *sent) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	s.messages++
	return nil, nil
}

func TestAPipelineIsForThoseWhoKeepUp(t *testing.T) {
	logs := &fakeLog{last: 100}
	inner := &sent{}
	p := pipeline{inner, &Transport{cfg: Config{Log: logs}}}
	req := &raft.AppendEntriesRequest{PrevLogEntry: 90, Entries: logsFrom(91, 5, 1)}
	if _, err := p.AppendEntries(req, nil); err != nil || inner.messages != 1 {
		t.Errorf("of 100 entries 95 are sent: %v", err)
	}
	logs.stuck = true
	if _, err := p.AppendEntries(req, nil); err != ErrDiskStalled || inner.messages != 1 {
		t.Errorf("while the disk hangs: %v", err)
	}
	logs.stuck, logs.last = false, 96+maxPipelineLag
	if _, err := p.AppendEntries(req, nil); err != ErrBehind || inner.messages != 1 {
		t.Errorf("of %d entries 95 are sent: %v", 96+maxPipelineLag, err)
	}
}

type fakeLog struct {
	Log
	last  uint64
	stuck bool
}

func (l *fakeLog) LastIndex() (uint64, error) { return l.last, nil }
func (l *fakeLog) Stalled(time.Duration) bool { return l.stuck }

// logsFrom returns n entries that each hold one byte more than size.
func logsFrom(first, n uint64, size int) (logs []*raft.Log) {
	for i := range n {
		logs = append(logs, &raft.Log{Index: first + i, Data: make([]byte, size+1)})
	}
	return logs
}
