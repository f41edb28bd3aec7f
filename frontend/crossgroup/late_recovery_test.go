package crossgroup

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/logcmd"
)

// Recovery drops a queued transaction without asking its decider. That step can arrive after the
// coordinator has returned and obtained the keys.
func TestLateRecoveryOfAQueuedTransaction(t *testing.T) {
	const transfer = "INCR @an ; INCR @bn"
	for _, step := range []string{logcmd.TxnDecide, logcmd.TxnFinish} {
		inRig(t, "arrives before "+step, func(r *rig) {
			q := abandonInQueue(r, transfer)
			resume := q.coordinator.pauseAt(step)
			q.reconnect()
			synctest.Wait()
			q.deliverRecovery()
			synctest.Wait()
			resume()
			if got := q.reply(); got != "[2 2]" {
				r.Errorf("got %s, want [2 2]", got)
			}
			r.check("MGET @an @bn", "[2 2]")
		})
	}
	inRig(t, "lets others pass while the coordinator is away", func(r *rig) {
		q := abandonInQueue(r, transfer)
		q.deliverRecovery()
		r.check(transfer, "[2 2]")
		q.reconnect()
		if got := q.reply(); got != "[3 3]" {
			r.Errorf("got %s, want [3 3]", got)
		}
	})
}

// abandonedTransaction is first in the queue for its keys. Its coordinator is disconnected, and a
// leader's step to drop it is in flight.
type abandonedTransaction struct {
	coordinator     *node
	reply           func() string
	reconnect       func()
	deliverRecovery func()
}

// abandonInQueue runs a transaction twice. The first commits, and the second is abandoned while it waits for that.
func abandonInQueue(r *rig, line string) abandonedTransaction {
	resumeFirst := r.pauseAt(logcmd.TxnDecide)
	firstReply := r.start(line)

	coordinator := r.newNode()
	reply := coordinator.start(line)
	reconnected := make(chan struct{})
	coordinator.on(func(_ string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
		<-reconnected
		return apply()
	})

	const untilAbandoned = (abandonedAfter + 2) * scanInterval
	var proposed atomic.Bool
	delivered := make(chan struct{})
	leader := r.newNode()
	leader.on(func(step string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
		if step == logcmd.TxnExpire && !proposed.Swap(true) {
			<-delivered
		}
		return apply()
	})
	go leader.recoverFor(untilAbandoned + time.Second)
	time.Sleep(untilAbandoned)
	if !proposed.Load() {
		r.Error("recovery has not tried to drop the queued transaction")
	}

	resumeFirst()
	firstReply()
	return abandonedTransaction{
		coordinator:     coordinator,
		reply:           reply,
		reconnect:       func() { close(reconnected) },
		deliverRecovery: func() { close(delivered) },
	}
}
