package raftfsm

import (
	"sync"
	"time"
)

// contacts remembers for how long other nodes have been silent, so that clients can be
// told who is down, and what waits for a dead node's clients can go on. Raft
// decides nothing by it: that has its own heartbeats. What feeds it are the questions
// of agree.go, which go to all voters each second, what nodes forward, and their answers
// to a leader's heartbeats: over a bad line some of that comes through.
//
// Silence is what this node has noticed itself. When it was stopped for long and goes
// on, nobody has answered for as long, and that says nothing of the others: between
// two questions no more counts than there should be.
type contacts struct {
	mu   sync.Mutex
	with map[string]contact // by node id
}

type contact struct {
	asked  time.Time     // for the last time
	noted  time.Time     // when silent was last brought up to date
	silent time.Duration // until then
}

func (c contact) silence() time.Duration {
	return c.silent + min(time.Since(c.noted), agreeInterval)
}

func (c *contacts) asked(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, silent := time.Now(), time.Duration(0)
	if known, ok := c.with[id]; ok {
		silent = known.silence()
	}
	if c.with == nil {
		c.with = map[string]contact{}
	}
	c.with[id] = contact{asked: now, noted: now, silent: silent}
}

// heard notes a sign of life of a node. One that was never asked does not count.
func (c *contacts) heard(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known, ok := c.with[id]; ok {
		c.with[id] = contact{asked: known.asked, noted: time.Now()}
	}
}

// Silent tells for how long another node has not answered this one; 0 for itself
// and for nodes that are not asked, which without a placement are those that have no vote yet.
func (n *Node) Silent(id string) time.Duration {
	n.contacts.mu.Lock()
	defer n.contacts.mu.Unlock()
	if known, ok := n.contacts.with[id]; ok {
		return known.silence()
	}
	return 0
}

// unheardAfter is the silence after which a node is not expected to answer a vote request.
const unheardAfter = 3 * agreeInterval

// hearsMajority reports whether a majority of voters, which may include this node, answers it.
func (c *contacts) hearsMajority(voters []Member) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	heard := 0
	for _, m := range voters {
		if known, ok := c.with[m.ID]; !ok || known.silence() < unheardAfter {
			heard++
		}
	}
	return heard > len(voters)/2
}

// stillAsked is the age of a question by which a node is asked no more: it has lost
// its vote.
const stillAsked = 5 * agreeInterval

// SilentFor are the nodes that this one asks and that have not answered for as long,
// whether the registry knows them yet or not; in no order.
func (n *Node) SilentFor(d time.Duration) []string {
	n.contacts.mu.Lock()
	defer n.contacts.mu.Unlock()
	var silent []string
	for id, known := range n.contacts.with {
		if known.silence() >= d && time.Since(known.asked) < stillAsked {
			silent = append(silent, id)
		}
	}
	return silent
}
