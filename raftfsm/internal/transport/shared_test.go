package transport

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/varint"
)

func TestRequestsAreAnsweredWhenTheGroupCannotTakeThem(t *testing.T) {
	closed := make(chan struct{})
	f := newLeader(t)
	f.cfg.Closed = closed
	var errs []error
	receive := func() {
		f.Receive(EncodeRequest(1, appendRequest(1, 1)), func(_ []byte, err error) { errs = append(errs, err) })
	}
	for range maxQueuedAppends + 1 {
		receive()
	}
	if len(errs) != 1 || errs[0] != errQueueFull {
		t.Fatalf("with a full queue: %v", errs)
	}
	close(closed)
	if receive(); len(errs) != maxQueuedAppends+2 || errs[len(errs)-1] == nil {
		t.Errorf("%d of %d requests were refused", len(errs), maxQueuedAppends+2)
	}
}

func TestRequestEncoding(t *testing.T) {
	want := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("a"), Addr: []byte("a:1")},
		Term:      7, PrevLogEntry: 1 << 40, PrevLogTerm: 6, LeaderCommitIndex: 9,
		Entries: []*raft.Log{
			{Index: 1<<40 + 1, Term: 7, Type: raft.LogNoop},
			{Index: 1<<40 + 2, Term: 7, Data: []byte("data"), Extensions: []byte("x")},
		},
	}
	b := EncodeRequest(3, want)
	got, err := DecodeRequest(b)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range got.Entries {
		e.AppendedAt = time.Time{}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for end := range b { // a cut between two entries is a valid request
		if got, err := DecodeRequest(b[:end]); !errors.Is(err, varint.ErrMalformed) && len(got.Entries) == len(want.Entries) {
			t.Errorf("%d of %d bytes were accepted", end, len(b))
		}
	}
	resp := raft.AppendEntriesResponse{Term: 7, LastLog: 1 << 40, NoRetryBackoff: true}
	if got, err := DecodeResponse(encodeResponse(&resp)); err != nil || !reflect.DeepEqual(got, resp) {
		t.Errorf("response: %+v, %v", got, err)
	}
}
