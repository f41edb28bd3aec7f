package session

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/arrival"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/store"
)

// queueingLog queues a proposal at once, and commits it when commit is closed.
type queueingLog struct {
	*testnode.Log
	commit chan struct{}
}

func (l queueingLog) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	return submit.Func(func() ([][]byte, error) {
		<-l.commit
		return l.Log.Submit(ctx, cmds, options).Wait()
	})
}

// newGateRig has "EVAL name [key]", which answers with the name.
func newGateRig(t *testing.T) *rig {
	r := newBatchRig(t, core.Group{Name: "scripting", Specs: []core.Spec{{
		Name: "eval", Arity: -2, Flags: core.Write, Traits: trait.Script | trait.MayPublish, Keys: core.Keys{First: 2, Last: 2, Step: 1},
		Since: "2.6.0", Summary: "Runs.", Data: func(_ *store.Tx, args []string) resp.Reply { return resp.Simple(args[1]) },
	}}})
	r.logs[0].Proposed = nil
	return r
}

func TestScriptsShareAProposal(t *testing.T) {
	r := newGateRig(t)
	expectResults(t, r.submit(t, "EVAL a k", "INCR k\nEVAL b k", "EVAL c k"), "+a|", ":1|+b|", "+c|")
	if got := r.logs[0].Proposed; !slices.Equal(got, []int{4}) {
		t.Errorf("proposals of %v commands, want [4]", got)
	}
	if r.handler.NewBatch().Add(r.Session, commandsOf("EVAL keyless")) {
		t.Error("a batch has taken a script without keys, whose routing may wait")
	}
}

// A SUBSCRIBE arrives between two scripts of one batch. It waits until the first is queued, and the
// second waits for it.
func TestASubscriptionChangeSplitsABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, commit := newGateRig(t), make(chan struct{})
		r.setLog(0, queueingLog{r.logs[0], commit})
		b, first, second, subscriber := r.handler.NewBatch(), r.batchClient(), r.batchClient(), r.handler.order.Conn(nil)
		defer b.Close()
		b.Add(first.Session, commandsOf("EVAL first k"))
		time.Sleep(time.Millisecond)
		subscriber.Register(arrival.Changes)
		time.Sleep(time.Millisecond)
		b.Add(second.Session, commandsOf("EVAL second k"))
		b.Submit()
		if synctest.Wait(); !subscriber.Ready() {
			t.Error("the subscriber waits for a commit")
		}
		close(commit)
		expectResults(t, []*batchClient{first}, "+first|")
		result := make(chan string, 1)
		go func() { result <- second.result() }()
		if synctest.Wait(); len(result) > 0 {
			t.Fatalf("the second script has overtaken the subscriber: %s", <-result)
		}
		subscriber.Queued()
		if got := <-result; got != "resumed +second|" {
			t.Errorf("got %s", got)
		}
	})
}

func TestARunawayScriptLeavesItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newGateRig(t)
		r.setLog(0, hookedLog{r.logs[0], func(ctx context.Context, cmds [][]byte) ([][]byte, error) {
			time.Sleep(time.Second)
			return r.logs[0].Propose(ctx, cmds)
		}})
		spec := r.node.Table.Lookup("eval")
		run := spec.Data
		spec.Data = func(*store.Tx, []string) resp.Reply { return resp.Error(outOfSteps) }
		expectResults(t, r.submit(t, "EVAL loop k"), "-"+outOfSteps+"|")
		spec.Data = run
		expectResults(t, r.submit(t, "EVAL fine k", "EVAL loop k"), "+fine|", "resumed +loop|")
	})
}
