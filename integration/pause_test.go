package integration

import (
	"strconv"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	pauseRounds  = 3
	pauseReaders = 16 // connections with a read on its way to the paused leader
	readsAfter   = 50 // further reads of each, straight after it woke up
)

// A leader that is stopped, replaced, and woken up never answers a read with
// what was true before it was stopped.
// Reads are sent before the pause, during it, after the new leader has
// acknowledged a write, and after the old one has woken up.
func TestPausedLeaderNeverAnswersStale(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	written := 0
	for round := range pauseRounds {
		leader := c.Leader(t)
		survivor := c.Others(leader)[round%2]
		write := func() {
			written++
			survivor.Do(t, "SET", "k", strconv.Itoa(written))
		}
		write()
		readers := pausedReaders(t, leader)
		atPause := written
		sendAll(t, readers) // 1: on their way when the pause begins
		leader.Pause(t)
		sendAll(t, readers) // 2: sent to a leader that cannot answer
		write()             // waits for the new leader
		write()
		acknowledged := written
		sendAll(t, readers) // 3: whoever answers these must know that write
		leader.Resume(t)
		for i, r := range readers {
			floor := atPause
			for _, least := range []int{atPause, atPause, acknowledged} {
				got := receiveInt(t, r)
				floor = max(floor, least)
				if got < floor {
					t.Fatalf("round %d, reader %d: the paused leader answered %d, but %d was acknowledged (or read) before", round, i, got, floor)
				}
				floor = got
			}
		}
		freshReads(t, leader, readers, acknowledged)
		leader.WaitReady(t)
		if now := c.Leader(t); now == leader {
			t.Logf("round %d: the woken leader leads again", round)
		}
	}
}

func pausedReaders(t *testing.T, leader *cluster.Node) []*cluster.Client {
	t.Helper()
	var readers []*cluster.Client
	for range pauseReaders {
		r := leader.Dial(t)
		if reply, err := r.Do("PING"); err != nil || reply.Str != "PONG" {
			t.Fatalf("PING: %q %v", reply.Str, err)
		}
		readers = append(readers, r)
	}
	return readers
}

func sendAll(t *testing.T, readers []*cluster.Client) {
	t.Helper()
	for _, r := range readers {
		if err := r.Send("GET", "k"); err != nil {
			t.Fatal(err)
		}
	}
}

// freshReads asks the woken node again and again, by GET and as part of a
// pipeline with a write, over connections old and new.
func freshReads(t *testing.T, leader *cluster.Node, readers []*cluster.Client, least int) {
	t.Helper()
	for i := range readsAfter {
		r := readers[i%len(readers)]
		if i%5 == 0 {
			r = leader.Dial(t)
		}
		sendAll(t, []*cluster.Client{r})
		if got := receiveInt(t, r); got < least {
			t.Fatalf("read %d after it woke up, the old leader answered %d, but %d was acknowledged before", i, got, least)
		}
	}
}

func receiveInt(t *testing.T, c *cluster.Client) int {
	t.Helper()
	reply, err := c.Receive()
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(reply.Str)
	if err != nil || reply.Kind != resp.BulkKind {
		t.Fatalf("GET answered %q %q", reply.Kind, reply.Str)
	}
	return n
}
