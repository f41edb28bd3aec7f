package frozen

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"coordd/internal/rdb"
	"coordd/internal/wait"
	"coordd/server/internal/export"
)

const (
	retryPause     = 100 * time.Millisecond
	retryLimit     = 10 * time.Second // for a host that cannot be reached
	releaseTimeout = time.Second      // the view expires anyway
)

// Handle identifies a view in the Host of another node.
type Handle struct {
	Node string
	ID   string
	Info Info
}

// Ask passes a request to Host.Serve on a node.
type Ask func(ctx context.Context, node string, request []byte) ([]byte, error)

// Remote is a View on another node. After a failed Write it can only be released.
type Remote struct {
	handle Handle
	ask    Ask
	chunk  uint64

	ctx       context.Context
	cancel    context.CancelFunc
	keepAlive sync.WaitGroup // ends with ctx
}

// NewRemote keeps a view alive until it is released or ctx ends.
func NewRemote(ctx context.Context, h Handle, ask Ask) *Remote {
	r := &Remote{handle: h, ask: ask}
	r.ctx, r.cancel = context.WithCancel(ctx)
	r.keepAlive.Go(func() {
		wait.Every(r.ctx, idleLimit/6, func() { _, _ = r.send(r.ctx, request{}) }) // Write reports a lost view
	})
	return r
}

// Info implements View.
func (r *Remote) Info() Info { return r.handle.Info }

// Write implements View.
func (r *Remote) Write(w io.Writer, part *export.Part) (summary rdb.Summary, err error) {
	for {
		reply, err := r.nextChunk(part)
		if err != nil {
			return summary, fmt.Errorf("cannot read from node %s: %w", r.handle.Node, err)
		}
		if reply[0] == replySummary {
			err := json.Unmarshal(reply[1:], &summary)
			return summary, err
		}
		if _, err := w.Write(reply[1:]); err != nil {
			return summary, err
		}
	}
}

func (r *Remote) nextChunk(part *export.Part) ([]byte, error) {
	r.chunk++
	req := request{Chunk: r.chunk, Part: part}
	reply, err := r.send(r.ctx, req)
	for failed := time.Now(); err != nil && r.ctx.Err() == nil && time.Since(failed) < retryLimit; {
		time.Sleep(retryPause)
		reply, err = r.send(r.ctx, req)
	}
	switch {
	case err != nil:
		return nil, err
	case len(reply) == 0:
		return nil, io.ErrUnexpectedEOF
	case reply[0] == replyError:
		return nil, errors.New(string(reply[1:]))
	}
	return reply, nil
}

func (r *Remote) send(ctx context.Context, req request) ([]byte, error) {
	req.ID = r.handle.ID
	body, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, idleLimit)
	defer cancel()
	return r.ask(ctx, r.handle.Node, body)
}

// Release implements View.
func (r *Remote) Release() {
	ctx, cancel := context.WithTimeout(r.ctx, releaseTimeout)
	defer cancel()
	_, _ = r.send(ctx, request{Release: true})
	r.cancel()
	r.keepAlive.Wait()
}
