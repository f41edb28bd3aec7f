package proposal

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/transport"
)

func testProposer() *proposer { return newProposer(&replica.Replica{}, nil) }

func sec(origin string, first uint64, cmds ...string) entry.Section {
	s := entry.Section{Origin: origin, Start: 1, First: first}
	for _, c := range cmds {
		s.Cmds = append(s.Cmds, []byte(c))
	}
	return s
}

func TestProposerJoinsSectionsAndLeavesOutDuplicates(t *testing.T) {
	p := testProposer()
	p.push(sec("a", 5, "5", "6"))
	p.push(sec("b", 1, "x"))
	p.push(sec("b", 2, "y"))
	p.push(sec("a", 5, "5", "6", "7")) // sent again, with one more
	p.push(sec("a", 9, "9"))           // a gap: 8 was lost
	out := p.take()
	want := []entry.Section{sec("a", 5, "5", "6"), sec("b", 1, "x", "y"), sec("a", 7, "7")}
	if len(out) != len(want) {
		t.Fatalf("took %+v, want %+v", out, want)
	}
	for i := range want {
		if got := out[i].Append(nil); !bytes.Equal(got, want[i].Append(nil)) {
			t.Errorf("section %d: %+v, want %+v", i, out[i], want[i])
		}
	}
}

func TestProposerTakesWhatJoinsOnToTheAcknowledgements(t *testing.T) {
	p := testProposer()
	p.push(sec("a", 1, "1"))
	late := sec("a", 7, "7") // 1 to 6 have been answered, by way of another leader
	late.Acked = 7
	p.push(late)
	if out := p.take(); len(out) != 2 || out[1].First != 7 {
		t.Fatalf("took %+v: an origin that goes on after its acknowledgements would wait for ever", out)
	}
}

func TestProposerBoundsAnEntry(t *testing.T) {
	p := testProposer()
	big := string(make([]byte, entry.BatchBytes/2))
	p.push(sec("a", 1, big, big, big))
	p.push(sec("b", 1, "tail"))
	var firsts []uint64
	total := 0
	for len(p.queued) > 0 {
		<-p.queued
		for _, s := range p.take() {
			firsts = append(firsts, s.First)
			total += len(s.Cmds)
		}
	}
	if total != 4 || len(firsts) < 3 {
		t.Fatalf("%d commands in sections %v; each must leave once, and no entry be twice its bound", total, firsts)
	}
}

func TestProposerThatEndedTakesNothing(t *testing.T) {
	p := testProposer()
	p.push(sec("a", 1, "1"))
	p.stop()
	p.push(sec("a", 2, "2"))
	if out := p.take(); len(out) != 0 {
		t.Fatalf("an ended proposer gave %+v", out)
	}
}

func TestPipeliningFollowsTheMeasuredLatency(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ sync, commit, want time.Duration }{
		{0, 0, 0},             // nothing measured
		{ms / 10, ms / 2, 0},  // loopback
		{10 * ms, 11 * ms, 0}, // the disk dominates
		{ms, 8 * ms, 2 * ms},  // the network dominates
	} {
		if got := pipelineInterval(c.sync, c.commit); got != c.want {
			t.Errorf("sync %v, commit %v: interval %v, want %v", c.sync, c.commit, got, c.want)
		}
	}
}

func TestProposerWaitsForItsTurn(t *testing.T) {
	const commit, sync, landing = 40 * time.Millisecond, 3 * time.Millisecond, time.Second
	for _, c := range []struct {
		commit time.Duration
		flying int32
		want   time.Duration
	}{
		{commit, 0, 0},
		{commit, 1, commit/transport.PipelineDepth + sync},
		{commit, transport.PipelineDepth, landing},
		{0, 1, landing},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, began := testProposer(), time.Now()
			p.flush = func(<-chan struct{}) error { time.Sleep(sync); return nil }
			p.replica.Stats.Latency[replica.OpCommit].Add(c.commit)
			p.inTurn.Store(c.flying)
			defer time.AfterFunc(landing, func() { p.inTurn.Add(-1); p.finished.Notify() }).Stop()
			if !p.awaitTurn() || time.Since(began) != c.want {
				t.Errorf("%+v: waited %v", c, time.Since(began))
			}
		})
	}
}
