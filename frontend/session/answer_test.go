package session

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// newBatchRig has feature version 3, and a value of 300,000 bytes at the key "big".
func newBatchRig(t *testing.T, more ...core.Group) *rig {
	r := newRigOf(t, 1, "", more...)
	r.expect(t, "SETRANGE big 299999 x", ":300000|")
	return r
}

var bigReply = "$300000|" + strings.Repeat("\x00", 299999) + "x|"

// another opens a second connection.
func (r *rig) another() *rig {
	other := &rig{wire: &memoryWire{gone: make(chan struct{})}, handler: r.handler, logs: r.logs}
	other.Session = r.handler.open(other.wire, core.NewClient(core.ClientConfig{ID: rigID + 1, Authenticated: true}))
	return other
}

// hookedWire calls a function at each Flush.
type hookedWire struct {
	*memoryWire
	flushed func() error
}

func (w hookedWire) Flush() error { w.waiting = 0; return w.flushed() }

// hookedLog passes each proposal through a function.
type hookedLog struct {
	*testnode.Log
	propose func(ctx context.Context, cmds [][]byte) ([][]byte, error)
}

func (l hookedLog) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return testnode.Answered(l.propose(ctx, cmds))
}

func TestLargeReadsLeaveTheLogAndKeepTheirOrder(t *testing.T) {
	r, logged := newBatchRig(t), 0
	r.setLog(0, hookedLog{r.logs[0], func(ctx context.Context, cmds [][]byte) ([][]byte, error) {
		replies, err := r.logs[0].Propose(ctx, cmds)
		logged += len(replies[0])
		return replies, err
	}})
	got := r.serve("INCR n\nGET big\nGET n\nGET big\nINCR n\nGET big\nDEL big\nGET big")
	if want := ":1|" + bigReply + "$1|1|" + bigReply + ":2|" + bigReply + ":1|$-1|"; got != want {
		t.Errorf("got %q", strings.ReplaceAll(got, "\x00", ""))
	}
	if logged > 100 || r.wire.most > 3*output.SendAt || r.replies.Held() > 0 {
		t.Errorf("%d bytes of replies in the log, %d unsent at once, %d still held", logged, r.wire.most, r.replies.Held())
	}
}

func TestReadsRunAsTheClientTakesTheirReplies(t *testing.T) {
	r := newBatchRig(t)
	other := r.another()
	r.Session.wire = hookedWire{r.wire, func() error { other.serve("SET big small"); return nil }}
	if got := r.serve("GET big\nGET big"); got != bigReply+"$5|small|" {
		t.Errorf("the second read ran before the first reply was sent: %d bytes", len(got))
	}
}

func TestWritesGoOnAfterTheClientHasGone(t *testing.T) {
	r := newBatchRig(t)
	r.Session.wire = hookedWire{r.wire, func() error { return errLost }}
	r.serve("INCR n\nGET big\nGET big\nINCR n")
	r.another().expect(t, "GET n", "$1|2|")
}

func TestMemoryIsCheckedWithinAPipeline(t *testing.T) {
	r := newBatchRig(t)
	r.host.OnRefresh = func() { r.host.OutOfMemory = true }
	oom := "-" + errs.OOM.Str + "|"
	r.expect(t, "SETRANGE a 2000000 x\nSETRANGE b 2000000 x\nDEL a\nMULTI\nSET b 1\nEXEC\nEXISTS b", ":2000001|"+oom+":1|+OK|+QUEUED|"+oom+":0|")
}

func TestRulesAreCheckedWithinAPipeline(t *testing.T) {
	for _, rest := range []string{"GET big", "DEL big"} {
		r := newBatchRig(t)
		r.Session.wire = hookedWire{r.wire, func() error { r.client.SetJudge(refuseAll{}); return nil }}
		if got := strings.TrimPrefix(r.serve("INCR n\nGET big\n"+rest), ":1|"+bigReply); got != "-"+failure.RulesChanged+"|" {
			t.Errorf("%s after the permission was lost: %.40q", rest, got)
		}
	}
}

type refuseAll struct{}

func (refuseAll) Name() string  { return "nobody" }
func (refuseAll) Rules() string { return "" }

func (refuseAll) Judge(*core.Spec, []string) (core.Denial, bool) {
	return core.Denial{}, false
}

// hog uses up the work of an entry.
var hog = core.Group{Name: "test", Specs: []core.Spec{{
	Name: "hog", Arity: 1, Flags: core.Write, Since: "coordd", Summary: "Works.",
	Data: func(tx *store.Tx, _ []string) resp.Reply { tx.Cost().Work += 1 << 30; return resp.OK },
}}}

func TestDeferredBatchIsSentAgainUntilTheTimeout(t *testing.T) {
	for hogDeferrals, want := range map[int]string{0: "+OK|:1|", 1000: strings.Repeat("-"+NoLeader(10*time.Second, &testnode.State{})+"|", 2)} {
		synctest.Test(t, func(t *testing.T) {
			r := newBatchRig(t, hog)
			first := core.EncodeCommand(core.BatchHeader{Deferrals: hogDeferrals, Budget: 1 << 20}.Append(nil), 0, []string{"hog"})
			r.setLog(0, hookedLog{r.logs[0], func(ctx context.Context, cmds [][]byte) ([][]byte, error) {
				time.Sleep(time.Second)
				replies, err := r.logs[0].Propose(ctx, [][]byte{first, cmds[0]})
				return replies[1:], err
			}})
			r.expect(t, "RENAME big other\nINCR n", want)
		})
	}
}

func TestOnlySmallFastPipelinesAreRenewals(t *testing.T) {
	r := newBatchRig(t)
	for pipeline, want := range map[string]int{
		"LOCK l me 1000": 1, "UNLOCK l me": 1, "SET a 1\nEXPIREMEMBER s m 5": 1, "SET a 1": 0,
		"LOCK l me 1000\nRENAME a b": 0, strings.Repeat("LOCK l me 1000\n", 2000): 0,
		"MULTI\nSADD s m\nEXPIREMEMBER s m 5\nEXEC": 0,
	} {
		r.logs[0].Options = nil
		replies, renewals := r.serve(pipeline), 0
		for _, options := range r.logs[0].Options {
			if options.Renewal {
				renewals++
			}
		}
		if replies == "" || renewals != want {
			t.Errorf("%.40q: %d renewals, want %d", pipeline, renewals, want)
		}
	}
}

func TestSmallWritesPassLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, release, arrived := newBatchRig(t), make(chan struct{}), make(chan int, 10)
		r.node.MaxCommand = 4 << 20
		r.setLog(0, hookedLog{r.logs[0], func(ctx context.Context, cmds [][]byte) ([][]byte, error) {
			arrived <- len(cmds[0])
			<-release
			return r.logs[0].Propose(ctx, cmds)
		}})
		for _, value := range []int{900_000, 900_000, 900_000, 900_000, 1} {
			go r.another().expect(t, "SET k "+strings.Repeat("v", value), "+OK|")
			synctest.Wait()
		}
		if len(arrived) != 3 || <-arrived < 900_000 || <-arrived < 900_000 || <-arrived > 100 {
			t.Error("want two large writes and the small one in the log")
		}
		close(release)
	})
}

func TestStalledClientGivesUpReplyMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, killed := newBatchRig(t), make(chan struct{})
		r.host.RequestBudget = 200_000 // less than the stalled client holds
		h := newHandler(*r.node)
		r.handler = h
		stalled := h.open(hookedWire{&memoryWire{}, func() error { <-killed; return errLost }},
			core.NewClient(core.ClientConfig{Authenticated: true, Kill: func() { close(killed) }}))
		go stalled.Serve([]resp.Command{{Args: []string{"GET", "big"}}})
		synctest.Wait()
		other, began := r.another(), time.Now()
		if other.expect(t, "STRLEN big", ":300000|"); time.Since(began) > 0 {
			t.Error("a small read has waited")
		}
		if got := other.serve("GET big"); got != bigReply || !wait.IsClosed(killed) {
			t.Errorf("got %.40q; the stalled client was disconnected: %v", got, wait.IsClosed(killed))
		}
	})
}
