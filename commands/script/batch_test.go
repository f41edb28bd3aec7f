package script_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
)

func batchOf(cmds ...[]string) []byte {
	batch := core.BatchHeader{Budget: 1 << 20}.Append(nil)
	for _, args := range cmds {
		batch = core.EncodeCommand(batch, 0, args)
	}
	return batch
}

// applyBatches returns the replies of each batch.
func (r *rig) applyBatches(batches ...[]byte) (all [][][]byte) {
	r.Logs[0].Index++
	for _, reply := range r.Engine.Apply(r.Logs[0].Index, r.Now().UnixMilli(), batches) {
		_, replies := core.CutBatchReplies(nil, reply)
		all = append(all, replies)
	}
	return all
}

func TestScriptsAreWork(t *testing.T) {
	quick := []string{"EVAL", "return redis.call('incr', 'n')", "0"}
	for _, body := range []string{"while true do end", "redis.call('incr', 'n') string.rep('x', 1e9)"} { // the second is undone
		r := newRig(t)
		r.lower(50_000_000, 1<<20)
		got := r.applyBatches(batchOf(quick, quick), batchOf([]string{"EVAL", body, "0"}, quick), batchOf(quick))
		if len(got[0]) != 2 || len(got[1]) != 1 || !commands.ExceededScriptLimitWire(got[1][0]) || len(got[2]) != 0 {
			t.Errorf("%s: want all that follows it to wait, got %q", body, got)
		}
		if next := r.applyBatches(batchOf(quick)); fmt.Sprintf("%q", next) != `[[":3\r\n"]]` {
			t.Errorf("%s: the next entry answers %q", body, next)
		}
	}
}

func TestScriptsOfATransactionShareTheStepLimit(t *testing.T) {
	work := commands.Transaction{Calls: []commands.Call{
		{Args: []string{"EVAL", "redis.call('incr', 'n') string.rep('x', 1e9)", "0"}}, // undone, which counts as all its steps
		{Args: []string{"EVAL", "for i = 1, 10000 do end return 1", "0"}},
	}}
	if got := newRig(t).applyBatches(batchOf(work.Encode(false)))[0][0]; !strings.Contains(string(got), "(script-max-steps)") {
		t.Errorf("got %q", got)
	}
}

func TestDataThatAScriptRemovesAgainIsNoGrowth(t *testing.T) {
	work := commands.Transaction{Calls: []commands.Call{
		{Args: []string{"EVAL", "for i = 1, 20 do redis.call('setrange', 'k', 100000, 'x') redis.call('del', 'k') end", "0"}},
		{Args: []string{"SET", "a", "1"}},
	}}
	if got := newRig(t).applyBatches(batchOf(work.Encode(false)))[0][0]; string(got) != "*2\r\n$-1\r\n+OK\r\n" {
		t.Errorf("got %q", got)
	}
}
