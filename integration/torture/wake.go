//go:build linux

package main

import (
	"strconv"
	"time"

	"coordd/integration/cluster"
	"coordd/resp"
)

const (
	wakeReaders = 32 // connections with reads on their way to the leader that is paused
	wakeKey     = "torture:wake"
)

// wake pauses the leader with reads on their way to it, and has another one
// acknowledge a write meanwhile. When it wakes up it still takes itself for the
// leader; what it then answers to reads that were sent after that write must show it.
func (r *run) wake() *injury {
	node := r.leader()
	if node < 0 {
		return nil
	}
	other := r.Nodes[(node+1+r.rand.IntN(r.nodes-1))%r.nodes]
	var readers []*cluster.Client
	for range wakeReaders {
		if c, err := cluster.Dial(r.Nodes[node].Addr); err == nil {
			readers = append(readers, c)
		}
	}
	in := r.hold(false, node)
	sendGets(readers)
	r.Nodes[node].Pause(r)
	sendGets(readers)
	in.lasts = r.between(time.Second, usual)
	in.heal = func() {
		// Where other faults leave no majority, nothing is acknowledged.
		least, err := cluster.Do(other.Addr, "INCR", wakeKey)
		sendGets(readers)
		r.Nodes[node].Resume(r)
		r.beside.Go(func() { // ends with the replies
			for _, c := range readers {
				r.requireFresh(c, err == nil, least)
				c.Close()
			}
		})
	}
	return in
}

// sendGets has every reader ask. One whose connection has broken is not heard later.
func sendGets(readers []*cluster.Client) {
	for _, c := range readers {
		_ = c.Send("GET", wakeKey)
	}
}

// requireFresh reads three replies, of which none may be older than the one before it,
// nor the last one than least, if that is known.
func (r *run) requireFresh(c *cluster.Client, known bool, least resp.Reply) {
	last := int64(0)
	for i := range 3 {
		reply, err := c.Receive()
		if err != nil || reply.IsError() {
			return
		}
		n := int64(0)
		if reply.Kind == resp.BulkKind {
			n, _ = strconv.ParseInt(reply.Str, 10, 64) // what is no number is 0, and too old
		}
		if i == 2 && known && least.Kind == resp.IntKind {
			last = max(last, least.Int)
		}
		if n < last {
			r.load.Fault("a leader that was paused answered %d to read %d, and %d was known before", n, i+1, last)
			return
		}
		last = n
	}
	r.fresh.Add(1)
}
