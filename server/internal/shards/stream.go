package shards

import (
	"context"
	"errors"
	"slices"
	"time"

	"coordd/internal/varint"
	"coordd/internal/wait"
	"coordd/raftfsm"
)

const (
	pollWait     = 2 * time.Second // how long a leader holds a poll for which it has nothing
	progressWait = wait.Tick       // the same while the log grows
	pageBytes    = 1 << 20
	replicaCheck = 50 * time.Millisecond // between checks whether a replica still serves
)

// stream keeps effects coming whenever the local replica does not supply them, until ctx ends.
func (g *group) stream(ctx context.Context, activity *wait.Activity) {
	for ctx.Err() == nil {
		var err error
		switch r, _ := g.local(); {
		case r == nil:
			err = g.poll(ctx)
		case g.source.Load() != r:
			_, err = g.catchUp(ctx) // adopts the replica
		default:
			activity.Poll(ctx, replicaCheck, nil, func() bool {
				r.history.expire(historyAge, 0)
				serving, _ := g.local()
				return serving == r && g.source.Load() == r
			})
		}
		if errors.Is(err, raftfsm.ErrUnavailable) {
			wait.Sleep(ctx, retryPause)
		} else if err != nil {
			g.cluster.cfg.Log.Warn("cannot receive a group's messages", "group", g.id, "error", err)
			wait.Sleep(ctx, pollWait)
		}
	}
}

// poll waits for the next page and delivers it.
func (g *group) poll(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g.mu.Lock()
	g.repoll = cancel
	g.mu.Unlock()
	_, used, err := g.fetch(ctx, pollCall)
	if ctx.Err() != nil {
		return nil
	}
	if err == nil && !used {
		return raftfsm.ErrUnavailable
	}
	return err
}

// fetch asks the leader for a page and passes it to receive.
func (g *group) fetch(ctx context.Context, call string) (p page, used bool, err error) {
	from := g.position()
	reply, err := g.call(ctx, call, from.encode())
	if err != nil {
		return p, false, err
	}
	in := varint.Reader{Rest: reply}
	now := int64(in.Uint())
	if p, err = g.cluster.cfg.Decoders.page(in.Rest); err != nil {
		return p, false, err
	}
	p.now = now
	g.clock.Store(now - time.Since(g.cluster.started).Milliseconds())
	return p, g.receive(p, from), nil
}

// mark is the outcome of a read index at the leader.
type mark struct {
	now     int64
	reached bool // false: the source of effects changed, so ask again
}

// sendMarks does one read index for all waiting callers.
func (g *group) sendMarks(ctx context.Context, waiting []struct{}) ([]mark, error) {
	p, used, err := g.fetch(ctx, readIndexCall)
	for target := p.last; used && p.through < target; {
		p, used, err = g.fetch(ctx, readIndexCall)
	}
	if used {
		g.startTouching()
	}
	return slices.Repeat([]mark{{p.now, used}}, len(waiting)), err
}

func servePoll(ctx context.Context, r request) ([]byte, error) {
	from, err := decodeCursor(r.body)
	if err != nil {
		return nil, err
	}
	r.history.await(ctx, r.from, from)
	return r.page(r.log.Now(), from), nil
}

// await holds a poll. It keeps the node's index recent even without news, because the history
// of the next leader may begin at a recent snapshot.
func (h *history) await(ctx context.Context, node string, from cursor) {
	news := h.watch(node, from)
	for range pollWait / progressWait {
		select {
		case <-news:
			return
		case <-ctx.Done():
			return
		case <-time.After(wait.UntilTick(progressWait)):
			if h.lastIndex() > from.after {
				return
			}
		}
	}
}

func serveReadIndex(ctx context.Context, r request) ([]byte, error) {
	from, err := decodeCursor(r.body)
	if err != nil {
		return nil, err
	}
	now, err := r.log.CatchUp(ctx)
	if err != nil {
		return nil, err
	}
	return r.page(now, from), nil
}

func (r request) page(now int64, from cursor) []byte {
	return append(varint.AppendUints(nil, uint64(now)), r.history.read(r.from, from, pageBytes)...)
}
