package block

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/frontend/testnode"
	"coordd/internal/logcmd"
	"coordd/internal/submit"
	"coordd/resp"
)

// scriptedLog answers each proposal as a test says, and writes down what was
// proposed.
type scriptedLog struct {
	answer func(l *scriptedLog, args []string) (resp.Reply, error)
	mu     sync.Mutex // guards told
	told   []string
}

// Submit leaves the answer to Wait, since a script may take its time.
func (l *scriptedLog) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return submit.Func(func() ([][]byte, error) { return l.Propose(ctx, cmds) })
}

func (l *scriptedLog) Propose(_ context.Context, cmds [][]byte) (replies [][]byte, err error) {
	for _, cmd := range cmds {
		_, args, err := core.DecodeCommand(cmd)
		if err != nil {
			return nil, err
		}
		l.mu.Lock()
		l.told = append(l.told, strings.TrimPrefix(strings.Join(slices.Delete(slices.Clone(args), 1, 3), " "), "coordd."))
		l.mu.Unlock()
		reply, err := l.answer(l, args)
		if err != nil {
			return nil, err
		}
		replies = append(replies, reply.Append(nil, resp.Wire))
	}
	return replies, nil
}

func (l *scriptedLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.told)
}

func (l *scriptedLog) Read(context.Context) (int64, error) { return 0, nil }

// usually answers as the log does where nothing ever comes.
func usually(args []string) resp.Reply {
	switch args[0] {
	case logcmd.Wait:
		return blockstate.Queued
	case logcmd.Late, logcmd.Unwait:
		return resp.Array(slices.Repeat([]resp.Reply{resp.Null}, len(args)-3)...)
	}
	return resp.OK
}

// onScript runs a test with a node whose log is scripted.
func onScript(t *testing.T, answer func(l *scriptedLog, args []string) (resp.Reply, error), f func(b *Blocker, l *scriptedLog)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &scriptedLog{answer: answer}
		b, e := newNodeEngine()
		b.Start(Node{ID: "n1", Start: 7, Cluster: testnode.Single(l, e), RequestTimeout: time.Second})
		defer b.Close()
		synctest.Wait()
		f(b, l)
	})
}

func (b *Blocker) try(line string) (resp.Reply, error) {
	args := strings.Fields(line)
	c := core.NewClient(core.ClientConfig{ID: 1})
	return b.waitFor(c, b.table().Lookup(args[0]), args, nil)
}

// waitFor is Wait on database 0 of the first group, for a client that leaves when gone is closed.
func (b *Blocker) waitFor(c *core.Client, spec *core.Spec, args []string, gone <-chan struct{}) (resp.Reply, error) {
	o := b.Wait(Request{Client: c, Spec: spec, Args: args, Gone: func() <-chan struct{} { return gone }, Reread: func() {}, Queued: func() {}})
	return o.Reply, o.Err
}

// The time is over, but the log says that it was served before: that counts.
func TestServedAtTheLastMoment(t *testing.T) {
	served := resp.Array(resp.Bulk("k"), resp.Bulk("x"))
	answer := func(_ *scriptedLog, args []string) (resp.Reply, error) {
		if args[0] == logcmd.Late {
			return resp.Array(resp.Bulk(string(served.Append(nil, resp.Wire)))), nil
		}
		return usually(args), nil
	}
	onScript(t, answer, func(b *Blocker, l *scriptedLog) {
		if r, err := b.try("BLPOP k 0.1"); err != nil || lines(r) != "k x" {
			t.Errorf("%v %v", r, err)
		}
		time.Sleep(2 * heardAfter)
		if want := []string{"forget", "wait 1 BLPOP k 0.1", "late 1", "heard 1"}; !slices.Equal(l.all(), want) {
			t.Errorf("told %q, want %q", l.all(), want)
		}
	})
}

// It is not known whether a client was enrolled: it must not stay so.
func TestUnknownEnrollmentIsUndone(t *testing.T) {
	answer := func(_ *scriptedLog, args []string) (resp.Reply, error) {
		if args[0] == logcmd.Wait {
			return resp.Reply{}, errLost
		}
		return usually(args), nil
	}
	onScript(t, answer, func(b *Blocker, l *scriptedLog) {
		if r, err := b.try("BLPOP k 0"); err != errLost {
			t.Errorf("%v %v", r, err)
		}
		synctest.Wait()
		if all := l.all(); all[len(all)-1] != "unwait 1" {
			t.Errorf("told %q", all)
		}
	})
}

// While a client's enrollment is on its way, the node is taken for absent, or
// gets a snapshot: when it knows that the client is enrolled it looks whether it
// still is, and enrolls it again.
func TestEnrollmentInDoubt(t *testing.T) {
	for name, meanwhile := range map[string]func(b *Blocker){
		"absent": func(b *Blocker) {
			b.Observe(0, &commands.Effects{Emitted: []any{blockstate.Absent{Origin: "n1"}}})
		},
		"snapshot": func(b *Blocker) { b.Observe(0, &commands.Effects{Restored: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			var b *Blocker
			answer := func(_ *scriptedLog, args []string) (resp.Reply, error) {
				if args[0] == logcmd.Wait {
					meanwhile(b)
					time.Sleep(time.Millisecond) // it has been looked at before the answer comes
				}
				return usually(args), nil
			}
			onScript(t, answer, func(its *Blocker, l *scriptedLog) {
				b = its
				if r, err := b.try("BLPOP k 0.5"); err != nil || r.Kind != resp.NullArrayKind {
					t.Errorf("%v %v", r, err)
				}
				if want := []string{"forget", "wait 1 BLPOP k 0.5", "rejoin 1 BLPOP k 0.5", "late 1"}; !slices.Equal(l.all(), want) {
					t.Errorf("told %q, want %q", l.all(), want)
				}
			})
		})
	}
}

// stoppedGroup returns a group whose goroutine does not run.
func stoppedGroup() *group {
	b, e := newNodeEngine()
	b.cancel()
	log := &scriptedLog{answer: func(_ *scriptedLog, args []string) (resp.Reply, error) { return usually(args), nil }}
	b.Start(Node{ID: "n1", Start: 1, Cluster: testnode.Single(log, e)})
	return b.group(0)
}

// Nobody is enrolled again who leaves in the same breath.
func TestLeavingIsNotEnrolledAgain(t *testing.T) {
	g := stoppedGroup()
	w := g.b.addClient(g, 0, []string{"BLPOP", "k", "0"})
	g.b.enrollmentAnswered(w, blockstate.Queued)
	g.compare()
	g.b.leave(w)
	r := g.takeProposal()
	for _, cmd := range r.cmds {
		if _, args, _ := core.DecodeCommand(cmd); args[0] == logcmd.Rejoin {
			t.Errorf("told %q", args)
		}
	}
	if len(r.batches[0].clients) != 1 || len(r.cmds) != 2 {
		t.Errorf("%d leave, %d commands", len(r.batches[0].clients), len(r.cmds))
	}
}

// A snapshot may be installed between takeCompare and report.
func TestReportKeepsPendingCompare(t *testing.T) {
	g := stoppedGroup()
	g.requestCompare()
	if g.takeProposal(); !g.takeCompare() {
		t.Error("the waiters would never be compared with the snapshot")
	}
}
