package frozen

import (
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"coordd/internal/longlock"
	"coordd/internal/rdb"
	"coordd/server/internal/export"
)

const (
	chunkBytes = 128 << 10
	// idleLimit is how long a view outlives the last sign of the node that asked for it.
	idleLimit = time.Minute
)

// request is an idempotent message about a view. With only an ID it keeps the view alive.
type request struct {
	ID      string
	Release bool         `json:",omitempty"`
	Chunk   uint64       `json:",omitempty"` // from 1, counted over all streams of the view
	Part    *export.Part `json:",omitempty"` // for a chunk that starts a stream
}

// The first byte of the reply to a request for a chunk says what follows.
const (
	replyData    byte = iota
	replySummary      // as JSON; the stream has ended
	replyError
)

var errGone = errors.New("its view is gone: the node restarted or was unreachable for too long")

// Host holds the views that other nodes read. The zero value is ready, and it is safe for
// concurrent use.
type Host struct {
	mu    sync.Mutex // guards views and their used
	views map[string]*hostedView
}

type hostedView struct {
	used time.Time
	pace func(io.Writer) io.Writer

	mu      longlock.Mutex // guards all below
	view    View           // nil once released
	stream  *io.PipeReader
	encoder sync.WaitGroup // the goroutine that writes stream; it ends when that is closed
	summary rdb.Summary    // set by encoder
	chunk   uint64
	reply   []byte // to chunk, in case it is lost
}

// Add takes over a view under a unique ID. pace wraps the writer that it is encoded to.
func (h *Host) Add(id string, view View, pace func(io.Writer) io.Writer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.views == nil {
		h.views = map[string]*hostedView{}
	}
	h.views[id] = &hostedView{view: view, pace: pace, used: time.Now()}
}

// Serve answers a request of a Remote.
func (h *Host) Serve(body []byte) ([]byte, error) {
	var req request
	if err := json.Unmarshal(body, &req); err != nil {
		return nil, err
	}
	h.mu.Lock()
	v := h.views[req.ID]
	if v != nil {
		v.used = time.Now()
	}
	h.mu.Unlock()
	switch {
	case v == nil:
		return errorReply(errGone), nil
	case req.Release:
		h.release(func(other *hostedView) bool { return other == v })
	case req.Chunk > 0:
		return v.read(req), nil
	}
	return nil, nil
}

// Expire releases the views of nodes that have gone silent.
func (h *Host) Expire() {
	h.release(func(v *hostedView) bool { return time.Since(v.used) > idleLimit })
}

// Close releases all views.
func (h *Host) Close() { h.release(func(*hostedView) bool { return true }) }

func (h *Host) release(matches func(*hostedView) bool) {
	var found []*hostedView
	h.mu.Lock()
	for id, v := range h.views {
		if matches(v) {
			found = append(found, v)
			delete(h.views, id)
		}
	}
	h.mu.Unlock()
	for _, v := range found {
		v.mu.Lock()
		v.endStream()
		v.view.Release()
		v.view = nil
		v.mu.Unlock()
	}
}

func (v *hostedView) endStream() {
	if v.stream != nil {
		_ = v.stream.Close() // always nil
		v.encoder.Wait()
		v.stream = nil
	}
}

func (v *hostedView) read(req request) []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.view != nil && req.Chunk == v.chunk+1 {
		v.chunk, v.reply = req.Chunk, v.next(req.Part)
	}
	if req.Chunk != v.chunk {
		return errorReply(errGone)
	}
	return v.reply
}

func (v *hostedView) next(part *export.Part) []byte {
	if v.stream == nil {
		r, w := io.Pipe()
		v.stream = r
		v.encoder.Go(func() {
			var err error
			v.summary, err = v.view.Write(v.pace(w), part)
			w.CloseWithError(err)
		})
	}
	reply := make([]byte, 1+chunkBytes)
	reply[0] = replyData
	n, err := io.ReadFull(v.stream, reply[1:])
	if n > 0 { // the next read repeats any error
		return reply[:1+n]
	}
	if v.endStream(); err != io.EOF {
		return errorReply(err)
	}
	summary, err := json.Marshal(v.summary)
	if err != nil {
		return errorReply(err)
	}
	return append([]byte{replySummary}, summary...)
}

func errorReply(err error) []byte { return append([]byte{replyError}, err.Error()...) }
