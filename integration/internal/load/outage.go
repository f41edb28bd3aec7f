package load

import (
	"slices"
	"sync"
	"time"

	"coordd/resp"
)

const (
	probeInterval = 100 * time.Millisecond
	// probeTimeout is below the second after which SCRIPT LOAD goes on without a group.
	probeTimeout = 400 * time.Millisecond
	// outageGap is the longest time between two probes that counts as service. Shorter outages,
	// such as a leadership transfer, are covered by leaseSlack.
	outageGap = probeInterval + 250*time.Millisecond
)

// probeTags cover as many groups as any workload has.
var probeTags = KeysOfGroups(6)

// ProbeOutages records on the Clock when some group or slot does not serve, until stop is called or
// the workload halts. No other time counts as an outage.
func (w *Workload) ProbeOutages() (stop func()) {
	prober := w.recruit(0, 1<<56)
	stopped := make(chan struct{})
	var running sync.WaitGroup
	w.Clock.beginProbing()
	running.Add(1)
	w.wg.Go(func() {
		defer running.Done()
		defer w.Clock.endProbing()
		defer prober.leave()
		for {
			if probeGroups(prober) {
				w.Clock.noteService()
			}
			select {
			case <-stopped:
				return
			case <-w.stop:
				return
			case <-time.After(probeInterval):
			}
		}
	})
	return func() {
		close(stopped)
		running.Wait()
	}
}

// probeGroups reports whether every group commits a write and every slot can be read. After a
// failure, the next call uses another node.
//
// A listing whose node has failed holds the keyspace against writes of keys only. So each call also deletes a key: of
// the same group until that succeeds, and then of the next.
func probeGroups(c *worker) bool {
	c.held.RLock()
	defer c.held.RUnlock()
	if !c.connect() {
		return false
	}
	c.conn.Timeout = probeTimeout
	key := "probe:" + probeTags[c.count%len(probeTags)]
	replies, err := c.exchange([]string{"SCRIPT", "LOAD", "return 'probe'"}, []string{"DBSIZE"}, []string{"DEL", key})
	if err == nil && !slices.ContainsFunc(replies, resp.Reply.IsError) {
		c.count++
		return true
	}
	c.hangUp()
	c.home = c.Board.nextUnhurt(c.node)
	return false
}
