package frozen

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/ring"
	"coordd/server/internal/export"
	"coordd/store"
)

// hosted returns a view of several chunks, and the same view behind a connection that loses
// the replies for which lose is true.
func hosted(ctx context.Context, h *Host, lose func() bool) (Local, *Remote) {
	s := store.New(ring.SlotOf)
	tx := s.Begin(1, 1)
	for i := range 1000 {
		tx.On(i%3).Set(strconv.Itoa(i), strings.Repeat("v", 500))
		tx.Done()
	}
	h.Add("id", Local{s.Freeze()}, func(w io.Writer) io.Writer { return w })
	return Local{s.Freeze()}, NewRemote(ctx, Handle{Node: "n", ID: "id"}, func(_ context.Context, _ string, request []byte) ([]byte, error) {
		if reply, err := h.Serve(request); !lose() {
			return reply, err
		}
		return nil, errors.New("connection lost")
	})
}

func TestRemoteEqualsLocalDespiteLostReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, calls := &Host{}, 0
		local, remote := hosted(t.Context(), h, func() bool { calls++; return calls%2 == 0 })
		for _, part := range []*export.Part{nil, {Keys: true}, {Functions: true}} {
			var want, got bytes.Buffer
			wantSummary, _ := local.Write(&want, part)
			summary, err := remote.Write(&got, part)
			if err != nil || summary.Keys != wantSummary.Keys || !bytes.Equal(got.Bytes(), want.Bytes()) {
				t.Errorf("part %+v: %d bytes, want %d; summary %+v, error %v", part, got.Len(), want.Len(), summary, err)
			}
		}
		if remote.Release(); len(h.views) != 0 {
			t.Error("the host kept a released view")
		}
	})
}

func TestViewLivesAsLongAsItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Host{}
		ctx, stop := context.WithCancel(t.Context())
		_, remote := hosted(ctx, h, func() bool { return false })
		time.Sleep(3 * idleLimit)
		h.Expire()
		if _, err := remote.nextChunk(nil); err != nil {
			t.Fatalf("while the reader runs: %v", err)
		}
		stop()
		time.Sleep(2 * idleLimit)
		h.Expire()
		if _, err := remote.Write(io.Discard, nil); err == nil || !strings.Contains(err.Error(), errGone.Error()) {
			t.Errorf("after the reader stopped: %v", err)
		}
	})
}

func TestUnreachableHostFailsTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, remote := hosted(t.Context(), &Host{}, func() bool { return true })
		defer remote.Release()
		if _, err := remote.Write(io.Discard, nil); err == nil || !strings.Contains(err.Error(), "node n: connection lost") {
			t.Errorf("got %v", err)
		}
	})
}

type slowWriter struct{ io.Writer }

func (w slowWriter) Write(p []byte) (int, error) {
	time.Sleep(time.Second)
	return w.Writer.Write(p)
}

// Simulated time must pass meanwhile, which it does not during the wait for a sync.Mutex.
func TestCloseWaitsForAPacedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Host{}
		_, remote := hosted(t.Context(), h, func() bool { return false })
		h.views["id"].pace = func(w io.Writer) io.Writer { return slowWriter{w} }
		time.AfterFunc(time.Millisecond, h.Close)
		var got bytes.Buffer
		_, err := remote.Write(&got, nil)
		if got.Len() != chunkBytes || err == nil || !strings.Contains(err.Error(), errGone.Error()) {
			t.Errorf("got %d bytes and error %v, want one chunk and %v", got.Len(), err, errGone)
		}
		time.Sleep(time.Minute) // for Close to end
	})
}
