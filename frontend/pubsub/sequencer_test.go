package pubsub

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/slots"
	"coordd/resp"
)

// publisher tags the commands of one connection as a session does.
type publisher struct {
	shard.MessageOrder
	rig *moveRig
}

func (p *publisher) do(group int, args ...string) {
	batch := core.EncodeCommand(core.BatchHeader{WantsIndex: true, Budget: 1 << 30}.Append(nil), 0, p.Tag(group, args))
	replies := must(p.rig.link.Node.Group(group).Propose(p.rig.t.Context(), [][]byte{batch}))
	p.Applied(group, core.BatchIndex(replies[0]))
}

// publish sends a payload to a channel of a group.
func (p *publisher) publish(group int, payload string) {
	p.do(group, "PUBLISH", p.rig.channelIn(group), payload)
}

// transaction tags a PUBLISH in each of groups, with the payloads name0, name1 and so on, on
// channels of its own. It returns a function that applies the part of a group.
func (p *publisher) transaction(name string, groups ...int) (apply func(group int)) {
	steps, parts := p.Begin(fmt.Sprintf("%p", p)), map[int][]commands.Call{}
	for i, group := range groups {
		args := []string{"PUBLISH", name + "{" + p.rig.channelIn(group) + "}", fmt.Sprint(name, i)}
		parts[group] = append(parts[group], commands.Call{Args: steps.Tag(group, args)})
	}
	steps.Commit()
	return func(group int) { p.rig.Do(group, (&commands.Transaction{Calls: parts[group]}).Encode(false)...) }
}

func (r *moveRig) payloads(c *conn) (all []string) {
	for _, message := range r.received(c) {
		all = append(all, message[strings.LastIndexByte(message, ' ')+1:])
	}
	return all
}

func (r *moveRig) expectPayloads(c *conn, want string) {
	r.t.Helper()
	if got := strings.Join(r.payloads(c), " "); got != want {
		r.t.Fatalf("received %.80q, want %q", got, want)
	}
}

func TestPatternsGetNoEarlierMessagesThatWereHeldBack(t *testing.T) {
	withUnstartedRig(t, 3, func(r *moveRig) {
		r.hub.Start(Cluster{Origin: "node", Start: 1, Cluster: r.link, HasLeader: func(group int) bool { return group == 0 }})
		first, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
		r.link.Hold(2)
		p.publish(2, "missed")
		p.publish(1, "held")
		time.Sleep(time.Millisecond)
		second := r.dial("PSUBSCRIBE *")
		time.Sleep(moveTimeout)
		r.expectPayloads(first, "held")
		r.expectPayloads(second, "")
	})
}

func TestConnectionOrderWhicheverGroupIsHeardFirst(t *testing.T) {
	for _, heard := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		withMoveRig(t, 3, func(r *moveRig) {
			all, some := r.dial("PSUBSCRIBE *"), r.dial("SUBSCRIBE "+r.channelIn(0)+" "+r.channelIn(2))
			p := &publisher{rig: r}
			r.link.Hold(0, 1, 2)
			for i, group := range []int{0, 0, 1, 2, 2, 0, 1, 0} {
				p.publish(group, fmt.Sprint(i))
			}
			for _, group := range heard {
				r.link.Resume(group)
				synctest.Wait()
			}
			r.expectPayloads(all, "0 1 2 3 4 5 6 7")
			r.expectPayloads(some, "0 1 3 4 5 7")
		})
	}
}

func TestHeldMessageKeepsItsPositionInTheChannel(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c, x, y := r.dial("PSUBSCRIBE *"), &publisher{rig: r}, &publisher{rig: r}
		r.link.Hold(0)
		x.publish(0, "x0")
		x.publish(1, "x1")
		y.publish(1, "y0")
		y.publish(0, "y1")
		r.expectPayloads(c, "")
		r.link.Resume(0)
		r.expectPayloads(c, "x0 x1 y0 y1")
	})
}

func TestOrderOfKeyspaceEventsAndShardMessages(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		r.hub.SetEvents(core.EventsByKey | core.StringEvents)
		r.Engine(0).Listen(core.StringEvents)
		c, p := r.dial("PSUBSCRIBE *", "SSUBSCRIBE "+r.channelIn(1)), &publisher{rig: r}
		r.link.Hold(0)
		p.do(0, "SET", r.channelIn(0), "v")
		p.do(1, "SPUBLISH", r.channelIn(1), "done")
		r.expectPayloads(c, "")
		r.link.Resume(0)
		r.expectPayloads(c, "set done")
	})
}

func TestPredecessorInAGroupThatTheNodeDoesNotKnowYet(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		moved := r.channelIn(0)
		c, p := r.dial("SUBSCRIBE "+moved+" "+r.channelIn(1)), &publisher{rig: r}
		resumeMap := r.link.HoldMap()
		r.link.Hold(0, 2)
		r.Move(shardtest.SlotsOf(moved), 2)
		p.do(2, "PUBLISH", moved, "0")
		p.publish(1, "1")
		for _, group := range []int{2, 0} {
			r.expectPayloads(c, "")
			r.link.Resume(group)
		}
		r.expectPayloads(c, "0 1")
		resumeMap()
	})
}

func TestPredecessorWithoutEffects(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
		p.Tag(0, nil)
		p.Applied(0, 1000) // a node without a replica is not sent such an entry
		p.publish(1, "x")
		r.expectPayloads(c, "x")
	})
}

func TestLaggingGroupDelaysMessagesForABoundedTime(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
		r.link.Hold(0)
		for i := range 6 {
			p.publish(i%2, fmt.Sprint(i))
		}
		time.Sleep(moveTimeout/2 - time.Millisecond)
		r.expectPayloads(c, "")
		time.Sleep(time.Millisecond)
		r.expectPayloads(c, "1 3 5")
		r.link.Resume(0)
		r.expectPayloads(c, "0 2 4")
	})
}

func TestFullQueueEndsTheWait(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c, p := r.dial("SUBSCRIBE "+r.channelIn(1)), &publisher{rig: r}
		r.link.Hold(0)
		p.publish(0, "0")
		p.publish(1, "1")
		r.expectPayloads(c, "")
		began := time.Now()
		r.hub.Effects(1, &commands.Effects{Emitted: []any{core.Message{Payload: strings.Repeat("x", queueBytes)}}})
		if waited := time.Since(began); waited != queueAge {
			r.t.Errorf("apply waited for %v", waited)
		}
		r.expectPayloads(c, "1")
	})
}

func TestTransactionOrderWhicheverPartCommitsFirst(t *testing.T) {
	for first := range 2 {
		withMoveRig(t, 2, func(r *moveRig) {
			c, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
			p.publish(1, "before")
			p.Begin("aborted").Tag(0, []string{"PUBLISH", "c", "never"})
			apply := p.transaction("t", 0, 1, 0)
			apply(first)
			synctest.Wait()
			apply(1 - first)
			p.publish(1-first, "after")
			r.expectPayloads(c, "before t0 t1 t2 after")
		})
	}
}

func TestStepThatTheNodeHasMissedHoldsNothingBack(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
		p.transaction("t", 0) // as if it were in a snapshot
		p.publish(1, "after")
		r.expectPayloads(c, "after")
	})
}

func TestLaterStepIsNotTakenForAMissedOne(t *testing.T) {
	for want, groups := range map[string][]int{"u0": {0}, "u0 u1": {1, 0}} {
		withMoveRig(t, 2, func(r *moveRig) {
			c, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
			p.transaction("t", 0, 1) // as if it were in a snapshot
			apply := p.transaction("u", groups...)
			for _, group := range slices.Backward(groups) {
				apply(group)
			}
			r.expectPayloads(c, want)
		})
	}
}

func TestReplayedStepDoesNotWaitForItsTransaction(t *testing.T) {
	withUnstartedRig(t, 2, func(r *moveRig) {
		r.link.Hold(1)
		(&publisher{rig: r}).transaction("t", 0, 1)(1) // as if the first part were in a snapshot
		r.start()
		r.dial("SUBSCRIBE " + r.channelIn(0))
		r.link.Resume(1)
		began := time.Now()
		r.dial("SUBSCRIBE " + r.channelIn(1))
		if waited := time.Since(began); waited >= queueAge {
			r.t.Errorf("SUBSCRIBE took %v", waited)
		}
	})
}

func TestStepInALaggingGroupHoldsTheNextCallBack(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c, p := r.dial("PSUBSCRIBE *"), &publisher{rig: r}
		r.link.Hold(0)
		p.transaction("t", 0)(0)
		p.publish(1, "after")
		r.expectPayloads(c, "")
		r.link.Resume(0)
		r.expectPayloads(c, "t0 after")
	})
}

func TestTransactionsAppliedInOppositeOrders(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		c := r.dial("PSUBSCRIBE *")
		x, y := (&publisher{rig: r}).transaction("x", 1, 0, 1), (&publisher{rig: r}).transaction("y", 0, 1, 0)
		x(0)
		y(1)
		r.Do(0, "PUBLISH", "y{"+r.channelIn(0)+"}", "y") // a step must not overtake it
		y(0)
		x(1)
		got := r.payloads(c)
		slices.SortStableFunc(got, func(a, b string) int { return int(a[0]) - int(b[0]) })
		if want := strings.Fields("x0 x1 x2 y y0 y1 y2"); !slices.Equal(got, want) {
			r.t.Errorf("received %q, want %q", got, want)
		}
	})
}

func TestOvertakingStepReachesTheSubscribersThatItCounts(t *testing.T) {
	for _, subscribe := range []string{"SUBSCRIBE x{%s}", "PSUBSCRIBE x{%s}*"} {
		withMoveRig(t, 2, func(r *moveRig) {
			r.dial("SUBSCRIBE " + r.channelIn(0) + " " + r.channelIn(1))
			x, y := (&publisher{rig: r}).transaction("x", 0, 1), &publisher{rig: r}
			x(1)
			y.publish(1, "behind x")
			y.publish(0, "behind that")
			late := r.dial()
			replied := r.send(late, fmt.Sprintf(subscribe, r.channelIn(0)))
			x(0)
			<-replied
			if got := r.payloads(late); !slices.Contains(got, "x0") {
				r.t.Errorf("after %s: received %q", subscribe, got)
			}
		})
	}
}

func TestPubSubCountsAtEachStepOfAMove(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		r.dial("SUBSCRIBE c d __keyspace@0__:{c}", "PSUBSCRIBE x* y*")
		r.dial("SUBSCRIBE c", "PSUBSCRIBE x*")
		// A group that does not serve a slot must refuse it, so that the session asks again.
		check := func(wantChannels, wantCounts string) {
			t.Helper()
			synctest.Wait()
			var names, counts []string
			for group := range r.Map().Groups {
				_, reply, _ := commands.Covered(r.Do(group, commands.InSlots(slots.All(), true, []string{"PUBSUB", "CHANNELS"})...))
				names = append(names, strings.Fields(words(resp.Array(reply.Elems...)))...)
				if reply := r.Do(group, "PUBSUB", "NUMSUB", "c"); !commands.IsWrongGroup(reply) {
					counts = append(counts, words(reply))
				}
				r.run(group, "PUBSUB NUMPAT", "2")
			}
			if slices.Sort(names); strings.Join(names, " ") != wantChannels || strings.Join(counts, " ") != wantCounts {
				r.t.Fatalf("channels %q and counts %q, want %q and %q", names, counts, wantChannels, wantCounts)
			}
		}
		for _, to := range []int{1, 0} {
			m := r.Release(slotOfC, to)
			check("d", "")
			m.Activate()
			check("__keyspace@0__:{c} c d", "c 2")
			m.Finish()
			check("__keyspace@0__:{c} c d", "c 2")
		}
	})
}
