package tracking

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/frontend/shard/shardtest"
	"coordd/resp"
)

// remoteRig is a tracker on a node without replicas, and one client.
type remoteRig struct {
	*shardtest.Cluster
	t       *testing.T
	link    *shardtest.LaggingNode
	tracker *Tracker
	client  *core.Client
	pushes  chan string  // the first key of each invalidation, or "*" for all
	touches atomic.Int64 // that the node was sent
}

func withRemoteRig(t *testing.T, test func(r *remoteRig)) {
	synctest.Test(t, func(t *testing.T) {
		table := machine.Standalone(1).Table()
		r := &remoteRig{t: t, Cluster: shardtest.New(table, 1, nil), pushes: make(chan string, 100)}
		r.link = r.LaggingNode(func(group int, e *commands.Effects) {
			r.touches.Add(int64(len(e.Touched)))
			r.tracker.Effects(group, e)
		})
		r.tracker, _ = New(Config{Cluster: r.link, Find: func(int64) *core.Client { return nil }, MaxKeys: func() int { return 0 }})
		r.client = core.NewClient(core.ClientConfig{ID: 1, Origin: "node", Push: func(p []byte) {
			push, _, _ := resp.Parse(p)
			r.pushes <- append(push.Elems[1].Elems, resp.Bulk("*"))[0].Str
		}})
		r.client.Change(func(s *core.ClientState) { s.Proto = resp.RESP3 })
		defer r.tracker.Leave(r.client)
		test(r)
	})
}

func (r *remoteRig) track(options string) {
	r.tracker.tracking(r.client, strings.Fields("CLIENT TRACKING "+options))
	r.client.Release()
	synctest.Wait()
}

func (r *remoteRig) expect(want string) {
	r.t.Helper()
	synctest.Wait()
	var got []string
	for len(r.pushes) > 0 {
		got = append(got, <-r.pushes)
	}
	if strings.Join(got, " ") != want {
		r.t.Fatalf("invalidated %q, want %q", got, want)
	}
}

func TestKeysAreSentOnlyWhileClientsTrack(t *testing.T) {
	withRemoteRig(t, func(r *remoteRig) {
		for _, options := range []string{"ON BCAST PREFIX k", "ON BCAST PREFIX j", "ON BCAST PREFIX kk"} {
			r.track(options)
			r.Do(0, "INCR", "k")
			r.expect("k")
		}
		r.track("OFF")
		if r.Do(0, "INCR", "k"); r.touches.Load() != 3 {
			r.t.Errorf("the node was sent %d keys, want 3", r.touches.Load())
		}
	})
}

func TestCachedKeyMovesToANewGroup(t *testing.T) {
	for _, options := range []string{"ON", "ON BCAST"} {
		withRemoteRig(t, func(r *remoteRig) {
			r.Do(0, "INCR", "k")
			r.track(options)
			r.tracker.Reading(r.client, 1, []string{"k"}, options == "ON")
			r.tracker.Sent(r.client)
			m := r.Release(shardtest.SlotsOf("k"), 1)
			r.expect("")
			m.Activate()
			m.Finish()
			r.expect("")
			r.Do(1, "INCR", "k")
			r.expect("k")
		})
	}
}

func TestReadsWaitForThePreviousGroup(t *testing.T) {
	for delay, want := range map[time.Duration]string{groupWait / 2: "k", 2 * groupWait: "*"} {
		withRemoteRig(t, func(r *remoteRig) {
			r.track("ON BCAST")
			r.link.Hold(0)
			r.Do(0, "INCR", "k")
			m := r.Release(shardtest.SlotsOf("k"), 1)
			r.expect("")
			m.Activate()
			defer time.AfterFunc(delay, func() { r.link.Resume(0) }).Stop()
			r.tracker.AwaitMoves()
			r.expect(want)
		})
	}
}

func TestGroupThatConfirmsLateFlushesCaches(t *testing.T) {
	withRemoteRig(t, func(r *remoteRig) {
		r.link.Hold(0)
		r.track("ON BCAST")
		r.expect("")
		r.link.Resume(0)
		r.expect("*")

		resumeMap := r.link.HoldMap()
		r.Release(shardtest.SlotsOf("k"), 1).Activate()
		r.Do(1, "INCR", "k")
		r.expect("")
		resumeMap()
		r.expect("*")
	})
}
