package session

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

const outOfSteps = "ERR too long (script-max-steps)"

// newScriptRig stands in for scripts: those that begin with "loop" fail after two seconds, unless
// a key has their name. It returns how often one has.
func newScriptRig(t *testing.T) (*rig, func() int) {
	var mu sync.Mutex
	failed, owed := 0, time.Duration(0)
	eval := func(tx *store.Tx, args []string) resp.Reply {
		if _, fixed, _ := tx.Get(args[1]); fixed || !strings.HasPrefix(args[1], "loop") {
			return resp.OK
		}
		mu.Lock()
		defer mu.Unlock()
		failed, owed = failed+1, owed+2*time.Second
		tx.Cost().Work += 1 << 30
		return resp.Error(outOfSteps)
	}
	pay := func() { // outside the engine's lock, which synctest cannot wait for
		mu.Lock()
		d := owed
		owed = 0
		mu.Unlock()
		time.Sleep(d)
	}
	r := newBatchRig(t, core.Group{Name: "scripting", Specs: []core.Spec{
		{Name: "eval", Arity: 2, Flags: core.Write | core.NoScript, Traits: trait.Script, Since: "2.6.0", Summary: "Runs.", Data: eval},
	}})
	r.setLog(0, hookedLog{r.logs[0], func(ctx context.Context, cmds [][]byte) ([][]byte, error) {
		defer pay()
		return r.logs[0].Propose(ctx, cmds)
	}})
	return r, func() int {
		mu.Lock()
		defer mu.Unlock()
		return failed
	}
}

func TestRunawayScriptsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := newScriptRig(t)
		failure := "-" + outOfSteps + "|"
		for _, c := range []struct {
			why            string
			client         *rig
			pipeline, want string
			took           time.Duration
		}{
			{"in one pipeline", r, "EVAL loop1\nINCR n\nEVAL loop2", failure + ":1|" + failure, 8 * time.Second},
			{"other scripts do not wait", r.another(), "EVAL fine", "+OK|", 0},
			{"nor other commands", r, "INCR n", ":2|", 0},
			{"on a new connection", r.another(), "EVAL loop1", failure, 6 * time.Second},
			{"in a transaction", r.another(), "MULTI\nEVAL loop1\nEXEC", "+OK|+QUEUED|*1|" + failure, 6 * time.Second},
			{"until one succeeds", r, "EVAL fine\nEVAL fine", "+OK|+OK|", 4 * time.Second},
			{"a failed script succeeds", r.another(), "SET loop1 fixed\nEVAL loop1", "+OK|+OK|", 0},
			{"a new pause begins", r.another(), "EVAL loop3", failure, 2 * time.Second},
			{"which holds neither that script nor that connection", r, "EVAL loop1", "+OK|", 0},
			{"behind a common script", r.another(), "MULTI\nEVAL fine\nEVAL loop4\nEXEC", "+OK|+QUEUED|+QUEUED|*2|+OK|" + failure, 2 * time.Second},
			{"which is not blamed", r.another(), "EVAL fine", "+OK|", 0},
		} {
			began := time.Now()
			if c.client.expect(t, c.pipeline, c.want); time.Since(began) != c.took {
				t.Errorf("%s: took %v, want %v", c.why, time.Since(began), c.took)
			}
		}
	})
}

func TestKillDropsScriptsThatAreNotLogged(t *testing.T) {
	for _, at := range []time.Duration{time.Second, 3 * time.Second} { // during the first, and in the pause
		synctest.Test(t, func(t *testing.T) {
			r, failed := newScriptRig(t)
			time.AfterFunc(at, func() {
				if scripts, _ := r.node.Runaways.Kill(); scripts < 2 {
					t.Errorf("the kill found %d scripts", scripts)
				}
			})
			killed, began := "-"+scriptKilled+"|", time.Now()
			r.expect(t, "EVAL loop1\nEVAL loop2\nINCR n\nEVAL loop3", "-"+outOfSteps+"|"+killed+":1|"+killed)
			if want := max(at, 2*time.Second); time.Since(began) != want {
				t.Errorf("answered after %v, want %v", time.Since(began), want)
			}
			r.expect(t, "EVAL loop1", killed) // sent before the kill, but read after it
			if r.expect(t, "EVAL fine", "+OK|"); failed() != 1 {
				t.Errorf("%d scripts ran to the limit", failed())
			}
			if scripts, _ := r.node.Runaways.Kill(); scripts != 0 {
				t.Errorf("a second kill found %d scripts", scripts)
			}
		})
	}
}

func TestHeldScriptsTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, failed := newScriptRig(t)
		r.serve("EVAL loop")
		replies, began := make(chan string), time.Now()
		for range 5 {
			go func() { replies <- r.another().serve("EVAL loop") }()
		}
		busy := 0
		for range 5 {
			if <-replies == "-"+scriptsBusy+"|" {
				if busy++; time.Since(began) != r.node.RequestTimeout {
					t.Errorf("refused after %v", time.Since(began))
				}
			}
		}
		if busy < 3 || busy+failed() != 6 {
			t.Errorf("%d of 5 were refused, and %d ran", busy, failed()-1)
		}
	})
}

func TestRunawayScriptsAcrossGroups(t *testing.T) {
	eval := func(_ *store.Tx, args []string) resp.Reply {
		if args[1] != "loop" {
			return resp.OK
		}
		time.Sleep(100 * time.Millisecond)
		return resp.Error(outOfSteps)
	}
	failure, killed := "-"+outOfSteps+"|", "-"+scriptKilled+"|"
	for _, c := range []struct {
		pipeline, want  string
		killAt          time.Duration // ms
		scripts, logged int
	}{
		{"EVAL loop A B", failure, 50, 1, 1},
		{"EVAL loop A B\nEVAL loop A B\nINCR A\nEVAL fine A A", failure + killed + ":1|" + killed, 50, 3, 1},
		{"EVAL loop A B\nEVAL loop A B", failure + killed, 250, 1, 0},
		{"EVAL loop A B\nMULTI\nEVAL loop A B\nEXEC", failure + "+OK|+QUEUED|" + killed, 250, 1, 0},
		{"EVAL loop A B\nMULTI\nPING\nEVAL loop A B\nEXEC", failure + "+OK|+QUEUED|+QUEUED|" + killed, 250, 1, 0},
		{"EVAL loop A B\nEVAL fine A B", failure + "+OK|", 350, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newCrossingRig(t, 3, core.Group{Name: "scripting", Specs: []core.Spec{{
				Name: "eval", Arity: 4, Flags: core.Write | core.NoScript, Traits: trait.Script,
				Keys: core.Keys{First: 2, Last: 3, Step: 1}, Since: "2.6.0", Summary: "Runs.", Data: eval,
			}}})
			time.AfterFunc(c.killAt*time.Millisecond, func() {
				if scripts, logged := r.node.Runaways.Kill(); scripts != c.scripts || logged != c.logged {
					t.Errorf("%q: the kill found %d scripts, %d of them running", c.pipeline, scripts, logged)
				}
			})
			r.check(t, c.pipeline, c.want)
			time.Sleep(time.Minute)
		})
	}
}
