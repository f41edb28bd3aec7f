package logging

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pipe takes nothing while it is full, and fails once it is closed.
type pipe struct {
	full     chan struct{} // closed when there is room again; may be nil
	isClosed bool

	mu    sync.Mutex
	lines []string
}

func (p *pipe) Write(line []byte) (int, error) {
	if p.full != nil {
		<-p.full
	}
	if p.isClosed {
		return 0, errors.New("broken pipe")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lines = append(p.lines, string(line))
	return len(line), nil
}

func logTo(p *pipe) (*Queue, *slog.Logger) {
	q := NewQueue(slog.NewTextHandler(p, nil))
	return q, slog.New(q.Handler()).With("node", 1)
}

func TestAFullLogHoldsUpOneCallerBrieflyAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const excess = 7
		p := &pipe{full: make(chan struct{})}
		q, log := logTo(p)
		began := time.Now()
		for i := range maxQueued + excess {
			log.Info(fmt.Sprint("line-", i))
		}
		q.Flush()
		if waited := time.Since(began); waited != writeWait+flushWait || q.Dropped() != excess {
			t.Fatalf("waited %v, and dropped %d", waited, q.Dropped())
		}

		close(p.full)
		synctest.Wait()
		for i, line := range p.lines[:maxQueued] {
			if !strings.HasSuffix(line, fmt.Sprintf("msg=line-%d node=1\n", i)) {
				t.Fatalf("line %d is %q", i, line)
			}
		}
		log.Info("later")
		if rest := p.lines[maxQueued:]; len(rest) != 2 || !strings.Contains(rest[0], "lines=7") || !strings.Contains(rest[1], "later") {
			t.Errorf("the log ends with %q", rest)
		}
	})
}

func TestLinesForAClosedLogAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, log := logTo(&pipe{isClosed: true})
		log.Info("one")
		log.Info("two")
		if q.Dropped() != 2 {
			t.Errorf("dropped %d", q.Dropped())
		}
	})
}

func TestFlushWaitsForALogThatIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{full: make(chan struct{})}
		q, log := logTo(p)
		log.Info("first")
		log.Error("last words")
		time.AfterFunc(flushWait/2, func() { close(p.full) })
		q.Flush()
		if len(p.lines) != 2 {
			t.Errorf("the log has %q", p.lines)
		}
	})
}
