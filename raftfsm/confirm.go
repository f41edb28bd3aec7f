package raftfsm

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/peer"
)

// confirmTimeout bounds one round of questions; a read that is not confirmed
// by then is asked again.
const confirmTimeout = 500 * time.Millisecond

// silentAfter is how long the nodes that are asked first may take before the others
// are asked too: much longer than a round trip, and short for a client to wait.
const silentAfter = 10 * time.Millisecond

// confirmer asks the voters for their terms, on behalf of all reads of all
// groups that wait: one small message to each node a round, no disk. A majority
// that is still in our term, asked after the index was noted, proves that no
// newer leader had been elected when it was noted, since a voter raises its
// term before it grants a vote. (raft.VerifyLeader counts answers to messages
// that were sent before: a leader that was paused could pass it.)
type confirmer struct {
	node   *Node
	rounds *rounds[confirmWait]
	closed chan struct{}
	silent map[peer.Addressee]int // the round's own: 1 for those that did not answer when they were asked last
}

type confirmWait struct {
	group *Group
	done  func(readMark, error)
}

func newConfirmer(n *Node) *confirmer {
	c := &confirmer{node: n, closed: make(chan struct{}), silent: map[peer.Addressee]int{}}
	c.rounds = newRounds(c.closed, c.round)
	return c
}

// add has a group's leadership confirmed by the next round; looping is as in rounds.add.
func (c *confirmer) add(g *Group, looping int, done func(readMark, error)) {
	c.rounds.add(confirmWait{g, done}, looping)
}

func (c *confirmer) close() { close(c.closed) }

// claim is what a round wants confirmed for one group.
type claim struct {
	group  *Group
	mark   readMark
	sent   time.Duration    // boot clock when the round began, where leases are kept
	voters []peer.Addressee // those beside this node
	need   int              // how many of them still have to answer
	ages   []time.Duration
	waits  []func(readMark, error)
}

// round confirms the claims of all groups that have reads waiting.
func (c *confirmer) round(waiting []confirmWait) {
	claims, voters := c.claims(waiting)
	body := make([]byte, 0, 16*len(claims))
	for _, cl := range claims {
		body = binary.BigEndian.AppendUint32(body, cl.group.ID)
	}
	if len(voters) > 0 {
		c.gather(claims, voters, body)
	}
	for _, cl := range claims {
		cl.settle()
	}
}

// claims notes index and time for each group that this node leads, and which
// nodes must be asked. Reads of groups it does not lead fail here.
func (c *confirmer) claims(waiting []confirmWait) (claims []*claim, voters []peer.Addressee) {
	byGroup := map[*Group]*claim{}
	for _, w := range waiting {
		cl := byGroup[w.group]
		if cl == nil {
			cl = &claim{group: w.group}
			if c.node.cfg.Reads == ReadLease {
				cl.sent = bootTime()
			}
			cl.mark = readMark{w.group.ready.Load(), w.group.raft.CommitIndex(), w.group.clock.now()}
			byGroup[w.group] = cl
			claims = append(claims, cl)
			all := 0
			for _, s := range w.group.raft.GetConfiguration().Configuration().Servers {
				if s.Suffrage != raft.Voter {
					continue
				}
				all++
				if string(s.ID) != c.node.id {
					cl.voters = append(cl.voters, addresseeOf(s.ID, s.Address))
				}
			}
			cl.need = all / 2
			for _, v := range cl.voters {
				if !slices.Contains(voters, v) {
					voters = append(voters, v)
				}
			}
		}
		cl.waits = append(cl.waits, w.done)
	}
	return claims, voters
}

// termsAnswer is what a node says of its terms; body is nil where it said nothing.
type termsAnswer struct {
	from peer.Addressee
	body []byte
}

// gather returns when every claim has its majority, or when time is up. It asks as
// many nodes as can be enough, and the others only when one of these says nothing
// for a moment: an answer that nobody needs costs three nodes as much as one that
// counts. Who was silent is asked last from then on.
func (c *confirmer) gather(claims []*claim, voters []peer.Addressee, body []byte) {
	slices.SortStableFunc(voters, func(a, b peer.Addressee) int { return c.silent[a] - c.silent[b] })
	enough := frontQuorums(claims, voters)
	answers := make(chan termsAnswer, len(voters))
	c.ask(voters[:enough], body, answers)
	missing, done := c.listen(claims, answers, enough, silentAfter)
	if !done { // with two voters there is nobody else to ask, but the reply is still to come
		c.ask(voters[enough:], body, answers)
		c.listen(claims, answers, missing+len(voters)-enough, confirmTimeout)
	}
}

// frontQuorums moves enough voters for every claim to the front, preferring earlier ones,
// and returns their number. Groups need not have the same voters.
func frontQuorums(claims []*claim, voters []peer.Addressee) (front int) {
	for _, cl := range claims {
		for i, need := 0, cl.need; i < len(voters) && need > 0; i++ {
			v := voters[i]
			if !slices.Contains(cl.voters, v) {
				continue
			}
			if need--; i >= front {
				copy(voters[front+1:], voters[front:i])
				voters[front] = v
				front++
			}
		}
	}
	return front
}

func (c *confirmer) ask(voters []peer.Addressee, body []byte, answers chan<- termsAnswer) {
	for _, v := range voters {
		c.silent[v] = 1
		c.node.caller.Go(v, verbTerms, body, func(b []byte, err error) {
			if err != nil {
				b = nil
			}
			answers <- termsAnswer{v, b}
		})
	}
}

// listen counts answers until there are enough (done), or no more than so many
// missing ones to come, or time is up.
func (c *confirmer) listen(claims []*claim, answers <-chan termsAnswer, missing int, within time.Duration) (_ int, done bool) {
	t := time.NewTimer(within)
	defer t.Stop()
	for ; missing > 0; missing-- {
		select {
		case a := <-answers:
			if a.body != nil {
				delete(c.silent, a.from)
			}
			if count(claims, a) {
				return missing, true
			}
		case <-t.C:
			return missing, false
		case <-c.closed:
			return 0, false
		}
	}
	return 0, false
}

// count takes one node's terms into account, for the groups in which it votes; true
// when no claim needs more.
func count(claims []*claim, a termsAnswer) bool {
	d := decoder{b: a.body}
	open := 0
	for _, cl := range claims {
		term, age := d.uvarint(), time.Duration(d.uvarint())
		if !d.failed && term == cl.mark.term && slices.Contains(cl.voters, a.from) {
			cl.need--
			cl.ages = append(cl.ages, age)
		}
		if cl.need > 0 {
			open++
		}
	}
	return open == 0
}

// settle answers the reads of a claim.
func (cl *claim) settle() {
	g := cl.group
	var err error
	if cl.need > 0 || cl.mark.term == 0 || g.ready.Load() != cl.mark.term || g.raft.CurrentTerm() != cl.mark.term {
		err = errNotLeader
	} else {
		g.extendLease(cl)
	}
	for _, done := range cl.waits {
		done(cl.mark, err)
	}
}

// noContact is the age of a contact that there was not.
const noContact = time.Hour

// serveTerms answers a round: for each group asked for, this node's term and
// how long ago (ns) it last heard from a leader.
func (n *Node) serveTerms(body []byte, respond peer.Respond) {
	out := make([]byte, 0, 4*len(body))
	for ; len(body) >= 4; body = body[4:] {
		g := n.groupOf(body)
		if g == nil {
			out = binary.AppendUvarint(binary.AppendUvarint(out, 0), 0)
			continue
		}
		// A voter that knows no leader may vote at once: it is no ground for a lease.
		age := noContact
		if leader, _ := g.raft.LeaderWithID(); leader != "" {
			age = max(0, time.Since(g.raft.LastContact()))
		}
		out = binary.AppendUvarint(out, g.raft.CurrentTerm())
		out = binary.AppendUvarint(out, uint64(age))
	}
	respond(out, nil)
}

// groupOf is the group that a message names in its first four bytes.
func (n *Node) groupOf(body []byte) *Group {
	if len(body) < 4 {
		return nil
	}
	return n.replica(binary.BigEndian.Uint32(body))
}
