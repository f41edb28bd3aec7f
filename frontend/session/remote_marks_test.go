package session

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
)

// inRemoteRig runs a test on a node without replicas.
func inRemoteRig(t *testing.T, name string, test func(*testing.T, *crossingRig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newCrossingRig(t, 3)
			r.Host(0, false)
			r.Host(2, false)
			test(t, r)
		})
	})
}

func TestRemoteReadsTakeOneRoundOnABusyNode(t *testing.T) {
	inRemoteRig(t, "", func(t *testing.T, r *crossingRig) {
		r.check(t, "MSET A 1 B 2", "+OK|")
		for _, step := range []struct {
			name   string
			pause  time.Duration
			rounds int // for each group
		}{{"without marks", 0, 2}, {"with those of the last replies", markLifetime, 1}, {"after a pause", markLifetime + 1, 2}} {
			time.Sleep(step.pause)
			r.cluster.Do(0, "INCR", keyIn(r.rig, 0, 1)) // another key
			r.rounds = 0
			r.check(t, strings.Repeat("GET A\nGET B\nGET C\n", 20), strings.Repeat("$1|1|$1|2|$-1|", 20))
			if r.rounds != 3*step.rounds {
				t.Errorf("%s: %d round trips", step.name, r.rounds)
			}
		}
	})
}

// Every read that can join a pipeline takes the same round trips while other keys are written.
func TestWritesToOtherKeysRepeatNoRead(t *testing.T) {
	inRemoteRig(t, "", func(t *testing.T, r *crossingRig) {
		roundsOf := func(pipeline string, before func(int, string)) int {
			time.Sleep(2 * markLifetime)
			r.before, r.rounds = before, 0
			r.serve(pipeline)
			return r.rounds
		}
		writeOthers := func(group int, _ string) {
			other := keyIn(r.rig, group, 1)
			r.cluster.Do(group, "RPUSH", other, "job")
			r.cluster.Do(group, "RESERVE", other, "1000")
		}
		swept := 0
		for _, container := range r.node.Table.All() {
			for _, spec := range append(r.node.Table.Subs(container.Name), container) {
				line := strings.ReplaceAll(spec.Name, "|", " ") + " KEY"
				for len(strings.Fields(line)) < max(spec.Arity, -spec.Arity) {
					line += " 1"
				}
				if spec.Data == nil || spec.Flags&core.Read == 0 || spec.Keys.First == 0 || spec.Keys.Last != spec.Keys.First {
					continue
				}
				var pipeline string
				for i := range 12 {
					pipeline += strings.Replace(line, "KEY", keyIn(r.rig, i%3, 0), 1) + "\n"
				}
				swept++
				r.serve(pipeline) // the first use of a new command checks the version of each group
				if quiet, busy := roundsOf(pipeline, nil), roundsOf(pipeline, writeOthers); busy != quiet {
					t.Errorf("%s: %d round trips instead of %d", line, busy, quiet)
				}
			}
		}
		if swept < 60 {
			t.Errorf("only %d reads", swept)
		}
	})
}

func TestLargeRemoteRepliesAreNotReadAgainAndAgain(t *testing.T) {
	inRemoteRig(t, "", func(t *testing.T, r *crossingRig) {
		const repeats = 10
		r.Host(0, true)
		r.cluster.Do(0, "SET", keyIn(r.rig, 0, 0), strings.Repeat("v", largeReply/2))
		others := "\nGET " + keyIn(r.rig, 1, 0) + "\nGET " + keyIn(r.rig, 2, 0) + "\n"
		r.serve(strings.Repeat("GET "+keyIn(r.rig, 0, 0)+others, repeats))
		if r.rounds > 2+3+5 { // for marks, ordered reads and one run of remoteReads
			t.Errorf("%d round trips", r.rounds)
		}
		r.serve("STRLEN " + keyIn(r.rig, 0, 0) + others)
		if r.exec.largeReads {
			t.Error("small replies do not return to marks")
		}
	})
}

func TestReadsOfChangingKeysWaitOnceForALostGroup(t *testing.T) {
	inRemoteRig(t, "", func(t *testing.T, r *crossingRig) {
		r.unreachable = 1 << 2
		r.before = func(int, string) { r.cluster.Do(0, "SET", keyIn(r.rig, 0, 0), "1") }
		began := time.Now()
		got := r.serve(r.names.Replace(strings.Repeat("GET A\nGET B\n", 5) + "GET C\nGET C"))
		if took := time.Since(began); took >= 2*r.node.RequestTimeout {
			t.Errorf("it took %v", took)
		}
		if !strings.HasPrefix(got, strings.Repeat("$1|1|$-1|", 5)) || strings.Count(got, "|-") != 2 {
			t.Error(got)
		}
	})
}

// Another client changes B and then A while the pipeline reads A and then B. The reply for B must not be the older one.
func TestRemoteReadsKeepTheirOrder(t *testing.T) {
	for _, c := range []struct{ setUp, change, read string }{
		{"SET KEY 0", "INCR KEY", "GET KEY"},
		{"SET KEY 0", "DEL KEY", "GET KEY"},
		{"DEL KEY", "SET KEY 1", "GET KEY"},
		{"SET KEY 0", "INCR KEY", "MGET {KEY}other KEY"},
		{"SET KEY 0", "coordd.slots 0-16383 FLUSHDB", "GET KEY"},
		{"SADD KEY m", "PICKMARK KEY m DOWN", "PICKINFO KEY MARKED"},
		{"RPUSH KEY job", "QUEUEPAUSE KEY", "QUEUEINFO KEY"},
		{"RPUSH KEY job", "RPUSH {KEY}:dead job", "QUEUEINFO KEY"},
	} {
		for _, marked := range []bool{false, true} {
			inRemoteRig(t, fmt.Sprint(c, marked), func(t *testing.T, r *crossingRig) {
				in := func(group int, line string) string { return strings.ReplaceAll(line, "KEY", keyIn(r.rig, group, 0)) }
				do := func(group int, line string) {
					if reply := r.cluster.Do(group, strings.Fields(in(group, line))...); reply.IsError() {
						t.Error(reply.Str)
					}
				}
				do(0, c.setUp)
				do(1, c.setUp)
				pipeline := "GET " + keyIn(r.rig, 2, 0) + "\n" + in(0, c.read) + "\n" + in(1, c.read)
				before := r.serve(pipeline)
				if !marked {
					time.Sleep(2 * markLifetime)
				}
				views := 0
				r.before = func(group int, _ string) {
					if group != 0 {
						return
					}
					views++
					if views == 2 || marked && views == 1 { // the one with the reads
						time.Sleep(time.Millisecond)
						do(1, c.change)
						do(0, c.change)
						views = 2
					}
				}
				got := r.serve(pipeline)
				r.before = nil
				if after := r.serve(pipeline); got != after || got == before {
					t.Errorf("got %s; it was %s before, and %s afterwards", got, before, after)
				}
			})
		}
	}
}

func TestMarkOfAnotherReplicaShowsNothing(t *testing.T) {
	r := newCrossingRig(t, 2)
	check := func(group int, m commands.RemoteMark) commands.MarkCheck {
		replies, err := r.cluster.Engine(group).ViewEncoded(0, uint64(2*group), [][]byte{m.Check([]string{"k"})})
		if err != nil {
			t.Fatal(err)
		}
		c, _ := commands.ParseMarkCheck(replies[0])
		return c
	}
	mark := check(0, commands.RemoteMark{}).Now
	if own, other := check(0, mark), check(1, mark); !own.Idle || own.Unchanged != 1 || other.Idle || other.Unchanged != 0 {
		t.Errorf("its own replica reports %+v, and another %+v", own, other)
	}
}
