package tracking

import (
	"maps"
	"slices"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/resp"
)

// Channel is where clients of RESP2 learn of invalidations, on a connection that
// another one redirects to.
const Channel = pubsubstate.InvalidationChannel

// send sends a client, or the one it redirects to, a list of keys or null for
// all; author is whose change it was, if only one's.
func (t *Tracker) send(who *tracked, keys resp.Reply, author string) {
	state := who.client.State()
	to := who.client
	redirect := state.Tracking.Redirect
	if redirect != 0 {
		if to = t.cfg.Find(redirect); to == nil {
			who.lost(state, redirect)
			return
		}
		state = to.State()
	}
	t.told[to] = struct{}{}
	switch {
	case state.Proto == resp.RESP3:
		to.PushBy(author, resp.Push(resp.Bulk("invalidate"), keys))
	case redirect != 0 && state.Subscribed():
		to.PushBy(author, resp.Push(resp.Bulk("message"), resp.Bulk(Channel), keys))
	}
}

// Active reports whether any client tracks.
func (t *Tracker) Active() bool { return t.active.Load() > 0 }

// AwaitSent returns when the invalidations so far have been sent to the clients that keep up.
func (t *Tracker) AwaitSent() {
	t.awaiting.Lock()
	defer t.awaiting.Unlock()
	t.mu.Lock()
	told := slices.Collect(maps.Keys(t.told))
	clear(t.told)
	t.mu.Unlock()
	for _, c := range told {
		c.AwaitPushed()
	}
}

// lost tells a client that the connection it redirects to has ended.
func (who *tracked) lost(state core.ClientState, redirect int64) {
	who.client.Change(func(s *core.ClientState) { s.Tracking.Broken = true })
	if state.Proto == resp.RESP3 {
		who.client.Push(resp.Push(resp.Bulk("tracking-redir-broken"), resp.Int(redirect)))
	}
}
