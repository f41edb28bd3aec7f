package session

import (
	"context"
	"time"

	"coordd/internal/wait"
)

// Close implements resp.Session.
func (s *Session) Close() {
	defer s.turn.Close()
	s.replies.Release(s.replies.Held()) // after a panic
	s.tx.Close()
	s.client.End()
	s.node.Clients.remove(s.client)
	s.deliverLastMessages(s.turn.Close)
	s.leave(true)
}

// leave ends the client's tracking and subscriptions.
func (s *Session) leave(closed bool) {
	s.node.Tracker.Leave(s.client)
	s.node.PubSub.Leave(s.client, closed)
}

// deliverLastMessages unsubscribes a connection that ends, and waits for the messages that were counted for
// it, as long as its client may read them. passTurn lets publishers go on, which no longer count it.
func (s *Session) deliverLastMessages(passTurn func()) {
	if !s.state.Subscribed() {
		return
	}
	awaitMessages := s.node.PubSub.UnsubscribeAll(s.client)
	passTurn()
	ctx, cancel := whileAwaited(context.Background(), s.wire)
	defer cancel()
	go func() { // ends with ctx
		defer cancel()
		s.awaitLeaderless(ctx)
	}()
	awaitMessages(ctx)
}

// leaderlessChecks in a row, at intervals of leaderlessPoll, outlast a leadership transfer.
const (
	leaderlessChecks = 5
	leaderlessPoll   = 50 * time.Millisecond
)

// awaitLeaderless returns when a group has been without a leader for a moment, or when ctx ends. A
// client that is shutting down must not wait for the end of an outage.
func (s *Session) awaitLeaderless(ctx context.Context) {
	for checks := 0; checks < leaderlessChecks && wait.Sleep(ctx, leaderlessPoll); {
		checks++
		if layout := s.h.routes.Current(); s.node.leaderless(layout)&layout.Active == 0 {
			checks = 0
		}
	}
}

// abandonedPoll is how often a connection whose input has ended is checked.
const abandonedPoll = 100 * time.Millisecond

// whileAwaited returns a context that also ends when the client has abandoned the connection.
func whileAwaited(parent context.Context, w wire) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	go func() {
		defer cancel()
		select {
		case <-w.Gone():
			for !w.Abandoned() && wait.Sleep(ctx, abandonedPoll) {
			}
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
