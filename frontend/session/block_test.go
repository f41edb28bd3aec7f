package session

import (
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/frontend/block"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/routing"
	"coordd/resp"
	"coordd/store"
)

// testBlocker answers the commands that wait.
type testBlocker struct {
	t     *testing.T
	wire  *memoryWire
	calls []string
	err   error
	waits bool // looks whether the client is there
}

func (b *testBlocker) wait(r block.Request) block.Outcome {
	r.Queued()
	if b.wire.waiting != 0 {
		b.t.Errorf("%d bytes of replies are kept back while %v waits", b.wire.waiting, r.Args)
	}
	b.calls = append(b.calls, strings.Join(r.Args, " "))
	if b.waits {
		<-r.Gone()
	}
	return blockOutcome(resp.Simple("waited"), b.err)
}

var waitFor = core.Group{Name: "list", Specs: []core.Spec{{
	Name: "waitfor", Arity: -2, Flags: core.Write | core.Blocking, Keys: core.Keys{First: 1, Last: -1, Step: 1},
	Since: "1.0.0", Summary: "Waits.", Data: func(*store.Tx, []string) resp.Reply { return resp.Simple("attempted") },
}}}

func newBlockingRig(t *testing.T, groups int) (*rig, *testBlocker) {
	r := newRigOf(t, groups, "", waitFor)
	b := &testBlocker{t: t, wire: r.wire}
	r.setWaiter(b.wait)
	return r, b
}

// A command that waits stands between what comes before and behind it.
func TestBlockInPipeline(t *testing.T) {
	r, b := newBlockingRig(t, 1)
	r.expect(t, "SET a 1\nWAITFOR k l\nGET a\nWAITFOR now", "+OK|+waited|$1|1|+attempted|")
	if got := strings.Join(b.calls, ","); got != "WAITFOR k l" {
		t.Errorf("waited: %s", got)
	}
	if got := r.logs[0].Proposed; len(got) != 2 {
		t.Errorf("proposals of %v commands", got)
	}
}

// A waiting client keeps its pipeline, which the pool may have handed on from a client with a long one.
func TestWaitingClientKeepsNoLargeBuffers(t *testing.T) {
	for _, last := range []string{"WAITFOR k", "SET paused 1"} {
		synctest.Test(t, func(t *testing.T) {
			r, _ := newBlockingRig(t, 1)
			p := new(pipeline)
			r.handler.pipelines.New = func() any { return p }
			checked := make(chan struct{})
			r.setWaiter(func(block.Request) block.Outcome {
				<-checked
				return blockOutcome(resp.OK, nil)
			})
			r.serve("SET a " + strings.Repeat("v", 100))
			if last != "WAITFOR k" {
				r.node.Pauses.Pause(time.Second, false)
			}
			var served sync.WaitGroup
			served.Go(func() { r.serve(strings.Repeat("GET a\n", 100) + last) })
			synctest.Wait()
			if buffer := reflect.ValueOf(&p.out).Elem().FieldByName("buf").Cap(); buffer > 0 || cap(p.ops) > 1 {
				t.Errorf("%s waits with a buffer of %d bytes and room for %d commands", last, buffer, cap(p.ops))
			}
			close(checked)
			r.node.Pauses.Unpause()
			served.Wait()
		})
	}
}

// Of a client that goes while it waits nothing more is carried out: it may have meant
// to hold a lock by then.
func TestGoneWhileBlocked(t *testing.T) {
	r, b := newBlockingRig(t, 1)
	b.waits = true
	close(r.wire.gone)
	r.expect(t, "SET a 1\n WAITFOR k\n SET b 2", "+OK|+waited|")
	if got := r.logs[0].Proposed; len(got) != 1 || !r.wire.closing {
		t.Errorf("proposals of %v commands; the connection ends: %v", got, r.wire.closing)
	}
}

// ioredis half-closes a blocked connection and would report any reply as an error.
func TestHalfCloseWhileBlockedGetsNoReply(t *testing.T) {
	r, b := newBlockingRig(t, 1)
	b.waits, b.err = true, errLost
	close(r.wire.gone)
	r.expect(t, "SET a 1\n WAITFOR k", "+OK|")
}

// Who was answered at once is served on: of him nothing is known but that he has closed
// his sending side, if that.
func TestGoneButNotBlocked(t *testing.T) {
	r, _ := newBlockingRig(t, 1)
	close(r.wire.gone)
	r.expect(t, "WAITFOR k\n SET b 2", "+waited|+OK|")
}

// In MULTI nothing waits.
func TestBlockInMulti(t *testing.T) {
	r, b := newBlockingRig(t, 1)
	r.expect(t, "MULTI\nWAITFOR k\nEXEC", "+OK|+QUEUED|*1|+attempted|")
	if b.calls != nil {
		t.Errorf("waited: %q", b.calls)
	}
}

// Its keys are in one group, and an error of the log is told as for any write.
func TestBlockFailures(t *testing.T) {
	r, b := newBlockingRig(t, 4)
	r.keepCrossSlot()
	r.expect(t, "WAITFOR a b c d e f", "-"+routing.CrossSlot+"|")
	b.err = errUnavailable
	r.expect(t, "WAITFOR k", "-CLUSTERDOWN no leader accepted the request within 10 s: it is unreachable or overloaded; nothing was changed|")
	b.err = errLost
	r.expect(t, "WAITFOR k", "-"+failure.UnknownOutcome+"|")
}

// What the waiting has caused (a client that caches is told) comes before its reply.
func TestBlockedReplyComesLast(t *testing.T) {
	r, _ := newBlockingRig(t, 1)
	delivered := 0
	r.node.PubSub = deliveryCounter{count: &delivered}
	r.expect(t, "WAITFOR k", "+waited|")
	if delivered != 0 || r.logs[0].Reads != 0 {
		t.Error("a client that is told nothing was held up")
	}
	r.client.Change(func(s *core.ClientState) { s.Tracking.On = true })
	r.refresh()
	r.expect(t, "WAITFOR k", "+waited|")
	if delivered != 1 || r.logs[0].Reads != 1 {
		t.Errorf("%d deliveries were waited for, %d reads", delivered, r.logs[0].Reads)
	}
}

type deliveryCounter struct {
	noSubscribers
	count *int
}

func (d deliveryCounter) Delivered() { *d.count++ }
