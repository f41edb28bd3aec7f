package session

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
	"coordd/resp"
)

// laggingLog is a follower that applies acknowledged writes only when asked to catch up.
type laggingLog struct {
	*testnode.Log
	unapplied int64
}

func (l *laggingLog) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	l.unapplied++
	return l.Log.Submit(ctx, cmds, options)
}

func (l *laggingLog) ReadIndex(ctx context.Context) (int64, error) {
	now, err := l.Log.ReadIndex(ctx)
	if err == nil {
		l.unapplied = 0
	}
	return now, err
}

func TestInfoSeesOwnWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &laggingLog{}
		r := newRigOf(t, 1, "", core.Group{Name: "statistics", Specs: []core.Spec{{
			Name: "info", Arity: 1, Traits: trait.ShowsApplied, Since: "1.0.0", Summary: "Counts unapplied writes.",
			Conn: func(*core.Client, []string) resp.Reply { return resp.Int(log.unapplied) },
		}}})
		log.Log = r.logs[0]
		r.setLog(0, log)
		if got := r.serve("SET k 1\nINFO\nSET k 2"); got != "+OK|:0|+OK|" {
			t.Errorf("INFO after a write: %s", got)
		}
		r.logs[0].Hang = true
		start := time.Now()
		if got := r.serve("INFO\nINFO"); got != ":1|:1|" || time.Since(start) >= time.Second/2 {
			t.Errorf("INFO without a leader: %s after %v", got, time.Since(start))
		}
	})
}

func TestTrackingStartsAfterEarlierWrites(t *testing.T) {
	r := newRig(t, 1)
	log := &laggingLog{Log: r.logs[0]}
	r.setLog(0, log)
	r.serve("FLUSHALL")
	r.local(&core.Spec{Name: "client|tracking", Traits: trait.ShowsApplied, Conn: func(*core.Client, []string) resp.Reply {
		if log.unapplied > 0 {
			t.Error("the client would get an invalidation for the earlier FLUSHALL")
		}
		return resp.OK
	}}, nil)
}
