package proposal

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/submit"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
)

// recorder is a sink that keeps what it gets.
type recorder struct {
	mu  sync.Mutex
	got []entry.Section
}

func (r *recorder) push(s entry.Section) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.got = append(r.got, s)
}

func (r *recorder) last(t *testing.T) entry.Section {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.got) == 0 {
		t.Fatal("the sink got nothing")
	}
	return r.got[len(r.got)-1]
}

func oneCmd(s string) [][]byte { return [][]byte{[]byte(s)} }

func TestOutboxSendsTheUnansweredToTheNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox("n", 1)
		first, second := &recorder{}, &recorder{}
		o.retarget(first)
		results := make(chan string, 3)
		for _, cmd := range []string{"a", "b", "c"} {
			go func() {
				replies, err := o.Submit(t.Context(), oneCmd(cmd), submit.Options{}).Wait()
				if err != nil {
					results <- err.Error()
					return
				}
				results <- string(replies[0])
			}()
			synctest.Wait() // so that they are numbered in this order
		}
		o.resolve(1, 1, oneCmd("ra"))
		o.retarget(second)
		s := second.last(t)
		if s.First != 2 || s.Acked != 2 || len(s.Cmds) != 2 || string(s.Cmds[0]) != "b" {
			t.Fatalf("sent to the next leader: %+v", s)
		}
		o.resolve(1, 2, [][]byte{[]byte("rb"), []byte("rc")})
		o.resolve(1, 2, [][]byte{[]byte("again"), []byte("again")})
		got := map[string]bool{<-results: true, <-results: true, <-results: true}
		for _, want := range []string{"ra", "rb", "rc"} {
			if !got[want] {
				t.Errorf("reply %q is missing: %v", want, got)
			}
		}
	})
}

func TestOutboxTellsUnknownFromUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox("n", 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := o.Submit(ctx, oneCmd("a"), submit.Options{}).Wait(); !errors.Is(err, cluster.ErrUnavailable) {
			t.Fatalf("no leader at all: %v", err)
		}
		sink := &recorder{}
		o.retarget(sink)
		if s := sink.last(t); len(s.Cmds) != 1 || len(s.Cmds[0]) != 0 {
			t.Fatalf("a command that was given up must be sent as an empty one: %+v", s)
		}
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := o.Submit(ctx, oneCmd("b"), submit.Options{}).Wait(); !errors.Is(err, cluster.ErrUnknownOutcome) {
			t.Fatalf("pushed and not answered: %v", err)
		}
	})
}

// What no entry can hold never gets a number, so nothing waits behind it.
func TestOutboxRefusesWhatFitsNoEntry(t *testing.T) {
	o, sink := newOutbox("n", 1), &recorder{}
	o.retarget(sink)
	small, large := []byte("a"), make([]byte, entry.MaxCommandBytes+1)
	if _, err := o.Submit(t.Context(), [][]byte{small, large}, submit.Options{}).Wait(); !errors.Is(err, ErrTooLarge) {
		t.Fatal(err)
	}
	if len(sink.got) != 0 || len(o.slots) != 0 {
		t.Fatal("a part of it was sent")
	}
}

// TestOutboxAsksAgainForWhatASnapshotHid: an answer that comes out of turn must
// not be taken as one to the commands before it.
func TestOutboxAsksAgainForWhatASnapshotHid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox("n", 1)
		sink := &recorder{}
		o.retarget(sink)
		done := make(chan error, 2)
		for _, cmd := range []string{"a", "b"} {
			go func() {
				_, err := o.Submit(t.Context(), oneCmd(cmd), submit.Options{}).Wait()
				done <- err
			}()
			synctest.Wait()
		}
		o.resolve(1, 2, oneCmd("rb"))
		time.Sleep(2 * resendAge) // virtual time
		o.resendAfter(resendAge)
		if s := sink.last(t); s.First != 1 || s.Acked != 1 || string(s.Cmds[0]) != "a" {
			t.Fatalf("the first command was not sent again: %+v", s)
		}
		o.resolve(1, 1, oneCmd("ra"))
		for range 2 {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A leader that is slow is not given all that clients ask for. What it did not get waits,
// goes to it as it answers, and is not applied when its client has given up.
func TestOutboxHoldsBackWhatTheLeaderCannotCommitSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, sink := newOutbox("n", 1), &recorder{}
		o.retarget(sink)
		const each, calls = maxInFlight / 4, 10
		errs := make([]error, calls)
		for i := range calls {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i+1)*time.Second)
			defer cancel()
			go func() { _, errs[i] = o.Submit(ctx, [][]byte{make([]byte, each)}, submit.Options{}).Wait() }()
			synctest.Wait()
		}
		if s := sink.last(t); s.Next() != 5 {
			t.Fatalf("the leader got the commands before %d", s.Next())
		}
		time.Sleep(5 * time.Second) // six have given up, of which the leader had four
		synctest.Wait()
		for i, want := range []error{cluster.ErrUnknownOutcome, cluster.ErrUnknownOutcome, cluster.ErrUnknownOutcome, cluster.ErrUnknownOutcome, cluster.ErrUnavailable, cluster.ErrUnavailable} {
			if !errors.Is(errs[i], want) {
				t.Errorf("call %d: %v, want %v", i+1, errs[i], want)
			}
		}
		o.resolve(1, 1, [][]byte{nil, nil})
		s := sink.last(t)
		if s.First != 5 || len(s.Cmds) != 4 || len(s.Cmds[0])+len(s.Cmds[1]) > 0 || len(s.Cmds[2]) != each {
			t.Errorf("then it got %d from %d on", len(s.Cmds), s.First)
		}
		o.retarget(&recorder{})
		o.resolve(1, 3, make([][]byte, 8))
		synctest.Wait()
		if o.inFlight != 0 || o.sent != 0 || len(o.slots) != 0 || errs[9] != nil {
			t.Errorf("at the end %d bytes fly, %d of %d slots, %v", o.inFlight, o.sent, len(o.slots), errs[9])
		}
	})
}

// A leader that works on something for long gets nothing more meanwhile, and what it has
// is sent again without what it has not.
func TestOutboxLeavesABusyLeaderAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, sink := newOutbox("n", 1), &recorder{}
		o.retarget(sink)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ask := func(cmd string) {
			go func() { o.Submit(ctx, oneCmd(cmd), submit.Options{}).Wait() }()
			synctest.Wait()
		}
		ask("long")
		time.Sleep(stalledAfter / 2)
		ask("soon")
		time.Sleep(stalledAfter)
		ask("late")
		if s := sink.last(t); s.Next() != 3 {
			t.Errorf("the leader got the commands before %d", s.Next())
		}
		time.Sleep(2 * stalledAfter)
		o.resendAfter(stalledAfter)
		ask("later")
		if s := sink.last(t); s.First != 1 || s.Next() != 3 {
			t.Errorf("again it got those from %d to before %d", s.First, s.Next())
		}
		o.resolve(1, 1, oneCmd("done"))
		if s := sink.last(t); s.First != 3 || len(s.Cmds) != 2 || string(s.Cmds[0]) != "late" {
			t.Errorf("after its answer it got %+v", s)
		}
	})
}

func TestOutboxAcknowledgesLargeRepliesAtOnce(t *testing.T) {
	for size, wantAck := range map[int]bool{ackBytes: false, ackBytes + 1: true} {
		synctest.Test(t, func(t *testing.T) {
			o, sink := newOutbox("n", 1), &recorder{}
			o.retarget(sink)
			go func() { o.Submit(t.Context(), oneCmd("get"), submit.Options{}).Wait() }()
			synctest.Wait()
			o.resolve(1, 1, [][]byte{make([]byte, size)})
			if acked := sink.last(t).Acked == 2; acked != wantAck {
				t.Errorf("reply of %d bytes: acknowledged %v", size, acked)
			}
			if o.resolve(1, 2, [][]byte{nil}); len(o.slots) > 0 {
				t.Error("the acknowledgement was acknowledged in turn")
			}
		})
	}
}

// Replies can arrive in any order, and a resend can come between any two. If a command still
// counted as in flight afterwards, an idle moment would look like a silent leader for good.
func TestOutboxSendsAfterRepliesInAnyOrder(t *testing.T) {
	for _, order := range [][]uint64{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		for resendAt := range order {
			synctest.Test(t, func(t *testing.T) {
				o, sink := newOutbox("n", 1), &recorder{}
				o.retarget(sink)
				propose := func() {
					go func() { o.Submit(t.Context(), oneCmd("command"), submit.Options{}).Wait() }()
					synctest.Wait()
				}
				for range order {
					propose()
				}
				for i, number := range order {
					if i == resendAt {
						o.retarget(sink)
					}
					o.resolve(1, number, oneCmd("reply"))
				}
				time.Sleep(2 * stalledAfter)
				propose()
				if sink.last(t).First != 4 {
					t.Errorf("replies %v, with a resend after %d of them: the next command was not sent", order, resendAt)
				}
			})
		}
	}
}
