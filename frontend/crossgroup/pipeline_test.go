package crossgroup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/ring"
)

const incr = `EVAL "return redis.call('incr',KEYS[1])" 1 `

func (n *node) runPipeline(lines []string, evaluate bool) ([]resp.Reply, error) {
	p := Pipeline{Evaluate: evaluate, Events: true}
	for _, line := range lines {
		group := n.Map().Owner(ring.SlotOf(tags.Replace(line)))
		p.Commands = append(p.Commands, Command{commands.Call{Args: argsOf(line)}, group, evaluate})
	}
	result, err := n.RunPipeline(context.Background(), p)
	return result.Reply.Elems, err
}

// pipeline runs commands that are separated by " | ".
func (n *node) pipeline(line string) string {
	replies, err := n.runPipeline(strings.Split(line, " | "), strings.Contains(line, "EVAL"))
	if err != nil {
		return "error: " + err.Error()
	}
	return show(resp.Array(replies...))
}

// together starts lines behind one that is paused, so that they form the next batch.
func (r *rig) together(first string, lines ...string) (replies []func() string) {
	resume := r.pauseAt(logcmd.TxnDecide)
	r.start(first)
	for _, line := range lines {
		replies = append(replies, r.start(line))
	}
	resume()
	return replies
}

func (r *rig) expectReplies(replies []func() string, want ...string) {
	r.Helper()
	for i, reply := range replies {
		if got := reply(); !strings.HasPrefix(got, want[i]) {
			r.Errorf("request %d: got %.100s, want %s", i, got, want[i])
		}
	}
}

func TestSequencesAreTheSameAsOneGroup(t *testing.T) {
	for name, script := range oneGroupScripts {
		inRig(t, name, func(r *rig) {
			one := newRig(r.T, 1)
			var lines, got, want []string
			for line := range strings.Lines(script) {
				line = strings.ReplaceAll(strings.TrimSpace(line), "¶", "\n")
				lines, want = append(lines, line), append(want, show(one.cluster.Do(0, argsOf(line)...)))
			}
			for len(got) < len(lines) {
				replies, _ := r.runPipeline(lines[len(got):], true)
				for _, reply := range replies {
					got = append(got, show(reply))
				}
				if len(replies) == 0 {
					got = append(got, r.run(lines[len(got)]))
				}
			}
			if !slices.Equal(got, want) || r.Stats().Committed > 4 {
				r.Errorf("in %d transactions:\n got %q\nwant %q", r.Stats().Committed, got, want)
			}
			r.expectSameAs(one, name)
		})
	}
}

func TestPipelinedCommandsEndOneByOne(t *testing.T) {
	inRig(t, "wake-ups", func(r *rig) {
		r.plain("coordd.wait node 1 1 BLPOP @al 0")
		r.plain("coordd.wait node 1 2 BLMOVE @cl @cto LEFT LEFT 0")
		r.check("RPUSH @al x | RPUSH @cl y | DEL @al | LLEN @cto", "[1 1 0 1]")
	})
	inRig(t, "a sequence ends at a wake-up", func(r *rig) {
		r.plain("coordd.wait node 1 1 BLPOP @al 0")
		r.check(incr+"@bn | RPUSH @al x | DEL @al", "[1 1]")
	})
	inRig(t, "large values", func(r *rig) {
		r.plain("SETRANGE @abig 3000000 x")
		r.check("BITCOUNT @abig | INCR @bn | BITCOUNT @abig", "[4 1]")
		r.check("SETRANGE @cbig 3000000 x | INCR @bn | GET @cbig", "[3000001 2]")
	})
	for ahead := range 40 { // the versions of the copy and the original meet
		inRig(t, "each write counts", func(r *rig) {
			for range ahead {
				r.plain("INCR @bother")
			}
			var touches atomic.Int64
			r.cluster.Node(func(_ int, e *commands.Effects) { touches.Add(int64(len(e.Touched))) }, 0)
			if r.check(incr+"@an | INCR @an | INCR @an | INCR @an | GET @bother", "[1 2 3 4 "); touches.Load() != 4 {
				r.Errorf("%d writes were reported", touches.Load())
			}
		})
	}
}

func TestOnceInPipelines(t *testing.T) {
	for _, command := range []string{"INCR ", incr} {
		inRig(t, command, func(r *rig) {
			line := fmt.Sprintf("ONCE 1 %[1]s@bn | INCR @an | ONCE 1 %[1]s@bn | ONCE 2 %[1]s@bn", command)
			resume := r.pauseAt(logcmd.TxnDecide)
			reply := r.start(line)
			r.expect("ONCE 1 coordd.refuse @b", "WRONGGROUP")
			resume()
			r.expectReplies([]func() string{reply}, "[1 1 1 2]")
			r.check(line, "[1 2 1 2]")
			r.expect("GET @bn", "2")
		})
	}
}

func TestWaitingRequestsShareATransaction(t *testing.T) {
	for line, want := range map[string][]string{
		"INCR @an | INCR @bn": {"[2 2]", "[3 3]", "[4 4]"},
		incr + "@an":          {"2", "3", "4"},
	} {
		inRig(t, line, func(r *rig) {
			if r.expectReplies(r.together(line, line, line, line), want...); r.Stats().Committed != 2 {
				r.Errorf("%d transactions", r.Stats().Committed)
			}
		})
	}
}

func TestOneClientsTroubleSparesItsBatch(t *testing.T) {
	const first, troubled, other = "INCR @ax | INCR @bx", "INCR @am | INCR @cm | INCR @bm", "INCR @an | INCR @bn"
	inRig(t, "a held key", func(r *rig) {
		n := r.newNode()
		defer n.pauseAt(logcmd.TxnDecide)()
		n.start("RENAME @cm @ay")
		r.expectReplies(r.together(first, troubled, other), "[1]", "[1 1]")
		r.expect("EXISTS @bm", "0")
	})
	inRig(t, "no leader", func(r *rig) {
		r.down = 1 << 2
		r.expectReplies(r.together(first, troubled, other), "[1]", "[1 1]")
	})
	for _, lost := range []string{logcmd.TxnReserve, logcmd.TxnDecide, logcmd.TxnFinish} {
		inRig(t, "a group stops at "+lost, func(r *rig) {
			r.on(func(step string, group int, apply func() ([][]byte, error)) ([][]byte, error) {
				time.Sleep(time.Millisecond)
				switch {
				case group != 2 || step != lost && step != logcmd.TxnDrop:
					return apply()
				case step == logcmd.TxnReserve:
					_, _ = apply()
				case step != logcmd.TxnDrop:
					time.Sleep(time.Second)
				}
				return nil, errLost
			})
			began := time.Now()
			r.start(first)
			r.start("INCR @cm | INCR @bm")
			if r.check(other, "[1 1]"); time.Since(began) > maxBatchWait {
				r.Errorf("it took %v", time.Since(began))
			}
			r.newNode().recoverFor(3 * time.Second)
			if r.dump(); r.plain("EXISTS @bm") != r.plain("EXISTS @cm") {
				r.Error("a later command ran without an earlier one")
			}
		})
	}
	inRig(t, "too much to copy", func(r *rig) {
		r.plain("SETRANGE @cbig 17000000 x")
		r.expectReplies(r.together(incr+"@an", `EVAL "return 1" 2 @an @cbig`, incr+"@an"), "CROSSSLOT", "2")
	})
}

func TestBatchesHoldTheirKeys(t *testing.T) {
	inRig(t, "others wait, and nothing expires", func(r *rig) {
		r.setUp([]string{"SET @an 5 PX 50", "SET @bn 5"})
		resume, other := r.pauseAt(logcmd.TxnDecide), r.newNode()
		replies := []func() string{r.start("INCR @an | INCR @bn"), other.start("INCR @bn ; INCR @cn")}
		time.Sleep(60 * time.Millisecond)
		r.restart()
		r.expect("GET @an", "WRONGGROUP")
		other.check("INCR @afree | INCR @an", "[1]")
		began := time.Now()
		resume()
		if r.expectReplies(replies, "[6 6]", "[7 1]"); time.Since(began) > 0 {
			r.Error("the transaction was not woken")
		}
		r.expect("EXISTS @an", "0")
	})
	for _, name := range []string{commands.AllKeys, core.HoldName(tags.Replace("@bn"))} {
		inRig(t, "they do not pass a place", func(r *rig) {
			place, _ := r.Await(context.Background(), time.Now(), 1<<1, name)
			defer place.Leave()
			r.check("INCR @an | INCR @bn", "[1]")
		})
	}
	inRig(t, "a key that has moved", func(r *rig) {
		r.cluster.Move(shardtest.SlotsOf(tags.Replace("@a")), 1)
		result, _ := r.RunPipeline(context.Background(), Pipeline{Commands: []Command{{Call: commands.Call{Args: argsOf("INCR @an")}}}})
		if len(result.Reply.Elems) > 0 {
			r.Error(show(result.Reply))
		}
	})
}
