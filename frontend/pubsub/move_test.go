package pubsub

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/slots"
)

var slotOfC = shardtest.SlotsOf("c")

func TestOrderWhenDestinationsAreHeardFirst(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		channel, pattern, sharded := r.dial("SUBSCRIBE c"), r.dial("PSUBSCRIBE *"), r.dial("SSUBSCRIBE c")
		r.link.Hold(0, 1, 2)
		for i, group := range []int{0, 1, 2, 0} {
			if i > 0 {
				r.Move(slotOfC, group)
			}
			r.run(group, fmt.Sprint("PUBLISH c ", i), "2")
			r.run(group, fmt.Sprint("SPUBLISH c ", i), "1")
		}
		for _, group := range []int{2, 1, 0} {
			r.expect(pattern)
			r.link.Resume(group)
		}
		for c, head := range map[*conn]string{channel: "message c ", pattern: "pmessage * c ", sharded: "smessage c "} {
			r.expect(c, head+"0", head+"1", head+"2", head+"3")
		}
	})
}

func TestChangesWhileNoGroupServesTheSlot(t *testing.T) {
	for _, name := range []string{"c", "__keyspace@0__:{c}"} {
		withMoveRig(t, 1, func(r *moveRig) {
			leaves, gone, joins := r.dial("SUBSCRIBE "+name), r.dial("SUBSCRIBE "+name+"2"), r.dial()
			m := r.Release(slotOfC.Union(shardtest.SlotsOf("c2")), 1)
			r.run(0, strings.Join(commands.InSlots(slots.All(), true, []string{"PUBSUB", "CHANNELS"}), " "),
				slots.All().Minus(shardtest.SlotsOf("c", "c2")).String()+" ")
			r.send(leaves, "UNSUBSCRIBE")
			r.send(joins, "SUBSCRIBE "+name)
			r.hub.Leave(gone.Client, true)
			r.expect(joins)
			m.Activate()
			r.run(1, "PUBLISH "+name+" x", "1")
			r.run(1, "PUBLISH "+name+"2 x", "0")
			r.expect(joins, "subscribe "+name+" 1", "message "+name+" x")
			r.expect(leaves, "unsubscribe "+name+" 0")
			m.Finish()
			if pubsubstate.Knows(r.Engine(0), "node") {
				r.t.Error("the source still has counts")
			}
		})
	}
}

func TestPatternsInAGroupThatTheNodeDoesNotKnowYet(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		stays, gone, joins := r.dial("PSUBSCRIBE *"), r.dial("PSUBSCRIBE ?"), r.dial()
		resumeMap := r.link.HoldMap()
		r.link.Hold(0, 1)
		r.Move(slotOfC, 1)
		r.run(1, "PUBLISH c 1", "2")
		r.hub.Leave(gone.Client, true)
		r.send(joins, "PSUBSCRIBE x*")
		r.link.Resume(0)
		time.Sleep(2 * idleWait)
		r.expect(joins) // the new group has not counted it
		resumeMap()
		r.link.Resume(1)
		r.expect(joins, "psubscribe x* 1")
		r.run(1, "PUBLISH c 2", "1")
		r.expect(stays, "pmessage * c 1", "pmessage * c 2")
		r.run(1, "PUBLISH x{c} 3", "2")
	})
}

func TestFlushWaitsForASubscriptionToFollowItsSlot(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		r.link.Hold(0)
		r.Move(slotOfC, 1)
		c := r.dial()
		r.send(c, "SUBSCRIBE c")
		time.AfterFunc(rehomingWait/2, func() { r.link.Resume(0) })
		r.hub.Flush()
		r.run(1, "PUBLISH c x", "1")
		r.expect(c, "subscribe c 1", "message c x")
	})
}

func TestSubscribeInARedirectedTransaction(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		c, spec, args := r.dial(), r.table.Lookup("subscribe"), []string{"SUBSCRIBE", "c"}
		r.hub.Ahead(c.Client, 0, c.Author(1), spec, args)
		r.link.Hold(0)
		r.Move(slotOfC, 1)
		r.run(1, strings.Join(r.hub.Ahead(c.Client, 1, c.Author(1), spec, args), " "), "OK")
		r.run(1, "PUBLISH c 1", "1")
		r.send(c, "SUBSCRIBE c")
		r.link.Resume(0)
		r.run(1, "PUBLISH c 2", "1")
		r.expect(c, "subscribe c 1", "message c 1", "message c 2")
	})
}

func TestMissedMessagesDisconnectOnlyTheirSubscribers(t *testing.T) {
	for name, miss := range map[string]func(r *moveRig){
		"silent source":        func(r *moveRig) { r.link.Resume(1); time.Sleep(moveTimeout) },
		"restored destination": func(r *moveRig) { r.link.Restore(1); synctest.Wait(); r.link.Resume(0) },
	} {
		t.Run(name, func(t *testing.T) {
			withMoveRig(t, 1, func(r *moveRig) {
				moved, pattern, other := r.dial("SUBSCRIBE c"), r.dial("PSUBSCRIBE *"), r.dial("SUBSCRIBE d")
				r.link.Hold(0, 1)
				r.Move(slotOfC, 1)
				miss(r)
				for _, c := range []*conn{moved, pattern} {
					r.expect(c, "disconnected")
					r.hub.Leave(c.Client, true)
				}
				again := r.dial()
				r.send(again, "SUBSCRIBE c")
				r.run(1, "PUBLISH c x", "1")
				r.expect(again, "subscribe c 1", "message c x")
				r.link.Resume(0)
				r.run(0, "PUBLISH d x", "1")
				r.expect(other, "message d x")
			})
		})
	}
}

func TestSnapshotOfAnIdleGroupDisconnectsNobody(t *testing.T) {
	withMoveRig(t, 1, func(r *moveRig) {
		c := r.dial("PSUBSCRIBE *")
		r.link.Hold(1)
		m := r.Release(slotOfC, 1)
		r.link.Restore(1)
		m.Activate()
		r.run(1, "PUBLISH c x", "1")
		r.expect(c, "pmessage * c x")
	})
}

// After a start, any of the groups may replay old moves, and the map may be old too.
func TestStartAfterMoves(t *testing.T) {
	for variant := range 16 {
		withUnstartedRig(t, 1, func(r *moveRig) {
			for group := range 3 {
				if variant&(1<<group) != 0 {
					r.link.Hold(group)
				}
			}
			r.Move(slotOfC, 2)
			r.Move(slotOfC, 1)
			if variant&8 != 0 {
				defer r.link.HoldMap()()
			}
			r.Move(slotOfC, 2)
			r.start()
			c := r.dial()
			r.send(c, "SUBSCRIBE c")
			for _, group := range []int{2, 1, 0} {
				r.link.Resume(group)
				synctest.Wait()
			}
			r.run(2, "PUBLISH c x", "1")
			r.expect(c, "subscribe c 1", "message c x")
		})
	}
}

func TestGroupWithoutQuorumStopsNoOther(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		live, dead := r.channelIn(0), r.channelIn(1)
		r.Move(shardtest.SlotsOf(live), 2)
		r.Move(shardtest.SlotsOf(live), 0)
		synctest.Wait()
		r.link.Hold(2) // idle
		r.Fail(1, errors.New("no quorum"))
		began := time.Now()
		c := r.dial("SUBSCRIBE "+live, "PSUBSCRIBE *")
		if took := time.Since(began); took > idleWait {
			r.t.Errorf("subscribing took %v", took)
		}
		r.run(0, "PUBLISH "+live+" x", "2")
		r.Fail(1, nil)
		time.Sleep(2 * retryAfter)
		r.run(1, "PUBLISH "+dead+" y", "1")
		r.expect(c, "message "+live+" x", "pmessage * "+live+" x", "pmessage * "+dead+" y")
	})
}

func TestPatternsWaitForAGroupThatHasRecovered(t *testing.T) {
	withMoveRig(t, 2, func(r *moveRig) {
		r.Fail(1, errors.New("no quorum"))
		r.dial("PSUBSCRIBE *")
		r.link.Hold(1)
		r.Fail(1, nil)
		time.Sleep(2 * retryAfter)
		r.run(1, "PUBLISH "+r.channelIn(1)+" old", "1")
		c := r.dial()
		replied := r.send(c, "PSUBSCRIBE *")
		time.Sleep(2 * idleWait)
		r.link.Resume(1)
		<-replied
		r.expect(c, "psubscribe * 1")
	})
}

func TestPatternsWaitBrieflyForAnElection(t *testing.T) {
	withUnstartedRig(t, 2, func(r *moveRig) {
		r.link.Hold(1)
		r.hub.Start(Cluster{Origin: "node", Start: 1, Cluster: r.link, HasLeader: func(group int) bool { return group == 0 }})
		began := time.Now()
		if r.dial("PSUBSCRIBE *"); time.Since(began) != electionWait {
			r.t.Errorf("subscribing took %v", time.Since(began))
		}
	})
}

// Whatever lags, a message reaches as many clients as PUBLISH said, in order.
func TestRandomMovesDeliverWhatWasCounted(t *testing.T) {
	for seed := range uint64(5) {
		withMoveRig(t, 3, func(r *moveRig) {
			clients, counted := r.churn(rand.New(rand.NewPCG(seed, 0)))
			for _, c := range clients {
				last := map[string]int{}
				for _, line := range r.received(c) {
					if fields := strings.Fields(line); !strings.HasSuffix(fields[0], "subscribe") {
						channel := fields[max(len(fields)-2, 0)]
						n, _ := strconv.Atoi(fields[len(fields)-1])
						if n <= last[channel] {
							r.t.Fatalf("seed %d: %q after message %d", seed, line, last[channel])
						}
						last[channel] = n
						counted[n]--
					}
				}
			}
			if n := slices.IndexFunc(counted, func(left int64) bool { return left != 0 }); n >= 0 {
				r.t.Fatalf("seed %d: message %d missed %d clients", seed, n, counted[n])
			}
		})
	}
}

// churn returns its clients, and the reply to the PUBLISH of each step.
func (r *moveRig) churn(random *rand.Rand) (clients []*conn, counted []int64) {
	lines := []string{"SUBSCRIBE a", "SUBSCRIBE a", "SUBSCRIBE a b", "PSUBSCRIBE *"}
	replied, sent := make([]<-chan struct{}, len(lines)), make([]int, len(lines))
	for i, line := range lines {
		clients = append(clients, r.dial())
		replied[i] = r.send(clients[i], line)
	}
	counted = make([]int64, 120)
	for step := 1; step < len(counted); step++ {
		channel, group := []string{"a", "b"}[random.IntN(2)], random.IntN(3)
		switch i := random.IntN(len(lines)); random.IntN(6) {
		case 0:
			r.link.Hold(group)
		case 1, 2:
			r.link.Resume(group)
		case 3:
			if r.owner(channel) != group {
				r.Move(shardtest.SlotsOf(channel), group)
			}
		default:
			select {
			case <-replied[i]:
				sent[i]++
				replied[i] = r.send(clients[i], strings.Replace(lines[i], "SUB", "UNSUB", sent[i]%2))
			default:
			}
		}
		synctest.Wait()
		counted[step] = r.Do(r.owner(channel), "PUBLISH", channel, fmt.Sprint(step)).Int
	}
	for group := range 3 {
		r.link.Resume(group)
	}
	return clients, counted
}

func TestMalformedEffects(t *testing.T) {
	for name, decode := range pubsubstate.EffectDecoders() {
		for _, b := range [][]byte{nil, {0xff}, core.EncodeCommand(nil, 0, []string{"node", "x"})} {
			if _, err := decode(b); err == nil {
				t.Errorf("%s accepts %q", name, b)
			}
		}
	}
}
