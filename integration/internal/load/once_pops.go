package load

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/resp"
)

// popWithin is how soon a blocked client of a calm cluster must get a job. The time does not count while keys are being
// listed: a pop across groups may take several transactions, and each waits its turn behind the listings.
const popWithin = 2 * time.Second

// OncePops returns the crew that checks blocking pops under ONCE. Consumers repeat their request on
// new connections, and some of the old ones stay open. Each job must reach the last attempt of
// exactly one consumer.
func OncePops() Crew {
	return &owners{requests: "request on jobs of blocked clients", newClient: func(c keyOwner) func() {
		return (&popRounds{keyOwner: c, consumers: []*resender{c.newResender(0), c.newResender(0)}}).operate
	}}
}

type popRounds struct {
	keyOwner
	consumers []*resender
}

func (c *popRounds) operate() {
	queues := numbered(fmt.Sprintf("pop:%d:%d:", c.id, c.count), 1+c.rand.IntN(3))
	pop := slices.Concat([]string{"BRPOP"}, queues, []string{"0"})
	if c.rand.IntN(3) == 0 {
		pop = slices.Concat([]string{"BLMPOP", "0", strconv.Itoa(len(queues))}, queues, []string{"RIGHT"})
	}
	c.held.RUnlock() // as in resender.operate
	jobs := numbered("job", 1+c.rand.IntN(len(c.consumers)))
	got, pushed := make([]string, len(jobs)), make(chan struct{})
	var consuming sync.WaitGroup
	for i := range jobs {
		consuming.Go(func() { got[i] = c.consumers[i].consume(pop, pushed) })
	}
	c.pause(500 * time.Millisecond)
	c.held.RLock()
	for _, job := range jobs {
		c.ask([]string{"LPUSH", queues[c.rand.IntN(len(queues))], job})
	}
	close(pushed)
	c.held.RUnlock()
	consuming.Wait()
	c.held.RLock()
	slices.Sort(got)
	if left, ok := c.ask(append([]string{"EXISTS"}, queues...)); ok && (left.Int != 0 || !slices.Equal(got, jobs)) {
		c.Fault("blocking pops: %q delivered %q of %q, and %d queues are not empty", pop, got, jobs, left.Int)
	}
}

// consume returns the job that a pop gets. pushed is closed once there is one for each consumer.
func (c *resender) consume(pop []string, pushed <-chan struct{}) (job string) {
	defer c.leave()
	c.count++
	request, began, node := c.withOnce(pop), time.Now(), c.anyNode()
	var last *worker
	attempts := 1 + c.rand.IntN(3)
	for range attempts {
		if c.rand.IntN(3) == 0 {
			last.leave()
			node = c.anyNode()
		}
		last = c.another(node)
		defer last.leave()
		if last == nil || last.send(request...) != nil {
			last = nil
		}
		time.Sleep(50 * time.Millisecond) // so that the attempts mostly arrive in order
	}
	<-pushed
	var reply resp.Reply
	var err error
	if last != nil {
		reply, err = last.receivePop()
		if attempts > 1 && strings.HasPrefix(reply.Str, "TRYAGAIN another attempt") { // an earlier one has reached the log later
			if err = last.send(request...); err == nil {
				reply, err = last.receivePop()
			}
		}
		if (os.IsTimeout(err) || reply.IsError()) && c.Board.calmSince(began) {
			c.Fault("stranded pop: the last attempt at %q, at node %d, got no job although there was one: %v%s", request[0], last.node+1, err, reply.Str)
		}
	}
	if reply.Kind != resp.ArrayKind {
		if reply, _, err = c.untilAnswered(request, attemptTimeout); err != nil {
			c.Fault("%q: %v", request, err)
		}
	}
	for len(reply.Elems) > 0 {
		reply = reply.Elems[len(reply.Elems)-1]
	}
	return reply.Str
}

// receivePop waits for a reply for popWithin, but whatever is listed, for no more than requestTimeout.
func (c *worker) receivePop() (reply resp.Reply, err error) {
	began := time.Now()
	for left := popWithin; left > 0; left = min(popWithin-c.Clock.timeWithoutListings(began), requestTimeout-time.Since(began)) {
		c.conn.Timeout = left
		reply, err = c.conn.Receive()
		if !os.IsTimeout(err) {
			break
		}
	}
	return reply, err
}
