package load

import (
	"fmt"
	"os"
	"slices"
	"sync"

	"coordd/resp"
)

// Messages returns the crew that checks messages across clients. A producer publishes "queued" and
// pushes a job, and the consumer of that job publishes "done" on the same channel. A subscriber that
// was confirmed before, or that PUBLISH has counted, must get both in that order or be disconnected.
func Messages() Crew {
	return &owners{requests: "exchange of messages", clients: 4, newClient: func(c keyOwner) func() { return (&messenger{keyOwner: c}).operate }}
}

type messenger struct {
	keyOwner
	rounds int
}

func (c *messenger) operate() {
	c.rounds++
	names, node := numbered(fmt.Sprintf("message:%d:%d:", c.id, c.rounds), 4), c.anyNode()
	channel, jobs, others := names[0], names[1], names[2:]
	early, consumer, late := c.another(c.anyNode()), c.another(node), c.another(node)
	for _, w := range []*worker{early, consumer, late} {
		defer w.leave()
	}
	if early == nil || consumer == nil || late == nil || !early.subscribe(channel) {
		return
	}
	var counted int64
	var producing sync.WaitGroup
	subscribesLate := c.rand.IntN(2) == 0
	producing.Go(func() { counted = c.produce(channel, others[0], jobs) })
	job, f := consumer.exec([]string{"BRPOP", jobs, "5"})
	ok := f == answered && job.Kind == resp.ArrayKind
	if ok && subscribesLate {
		_, ok = consumer.pipeline([]string{"PUBLISH", others[0], "news"}, []string{"PUBLISH", others[1], "news"})
		ok = ok && late.subscribe(channel)
	}
	if ok {
		_, f = consumer.exec([]string{"PUBLISH", channel, "done"})
	}
	producing.Wait()
	if !ok || f != answered || counted < 0 {
		return
	}
	c.crew.answered.Add(1)
	early.expectMessages("confirmed")
	if subscribesLate && counted == 2 {
		late.expectMessages("counted")
	}
}

// produce returns how many subscribers PUBLISH has counted, or -1 after an error.
func (c *messenger) produce(channel, other, jobs string) (counted int64) {
	request := forEach(numbered(fmt.Sprint("message:field:", c.id, ":"), c.rand.IntN(5)), "SET", "1")
	at := len(request)
	request = append(request, []string{"PUBLISH", channel, "queued"}, []string{"PUBLISH", other, "news"}, []string{"LPUSH", jobs, "job"})
	inMulti := c.rand.IntN(2) == 0
	if inMulti {
		request = transaction(request...)
	}
	replies, ok := c.pipeline(request...)
	switch {
	case !ok:
		return -1
	case inMulti:
		replies = replies[len(replies)-1].Elems
	}
	return replies[at].Int
}

func (c *worker) subscribe(channel string) bool {
	_, f := c.exec([]string{"SUBSCRIBE", channel})
	return f == answered
}

func (c *worker) expectMessages(subscriber string) {
	var got []string
	for len(got) < 2 {
		message, err := c.conn.Receive()
		if err != nil && (!os.IsTimeout(err) || c.Board.touched(c.dialled)) { // it may be disconnected, or its node cut off
			return
		}
		if err != nil || len(message.Elems) != 3 {
			c.Fault("lost message: a %s subscriber at node %d got only %q", subscriber, c.node+1, got)
			return
		}
		got = append(got, message.Elems[2].Str)
	}
	if !slices.Equal(got, []string{"queued", "done"}) {
		c.Fault("message order: a %s subscriber at node %d got %q", subscriber, c.node+1, got)
	}
}
