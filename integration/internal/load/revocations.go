package load

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/resp"
)

const (
	// aclGrace is how long a node that has missed an ACL change may use the old rules (SECURITY.md).
	aclGrace     = 1100 * time.Millisecond
	largeValue   = 100_000
	largeReplies = 30 // more than socket buffers hold
)

// Revocations returns the crew that checks that a user writes nothing once it has lost the permission.
func Revocations() Crew {
	return &owners{requests: "request on a revoked user", clients: 3, newClient: func(c keyOwner) func() { return (&revoker{keyOwner: c}).operate }}
}

// revoker takes one user after another through its life.
type revoker struct {
	keyOwner
	users int
}

func (c *revoker) operate() {
	c.users++
	user, node := fmt.Sprintf("user:%d:%d:", c.id, c.users), c.anyNode()
	if _, f := c.exec([]string{"ACL", "SETUSER", user, "on", ">secret", "~user:*", "&*", "+@all"}); f != answered {
		return
	}
	defer c.ifConnected("ACL", "DELUSER", user)
	var sessions []*worker
	for i := range 1 + c.rand.IntN(12) {
		s := c.another((node + i/4) % len(c.addrs))
		defer s.leave()
		if s == nil {
			return
		}
		permitted := numbered(fmt.Sprintf("user:%d:permitted:", c.id), 6) // of this client alone, so that no timeout is allowed
		if _, ok := s.pipeline(append([][]string{{"AUTH", user, "secret"}}, c.write(permitted)...)...); !ok {
			return
		}
		sessions = append(sessions, s)
	}
	if c.rand.IntN(4) == 0 {
		c.revokeWithinPipeline(user, sessions[0])
	} else {
		c.revokeBeforeWrites(user, sessions)
	}
}

func (c *revoker) ifConnected(args ...string) {
	if c.connect() {
		c.exec(args)
	}
}

// write returns a request that creates the keys.
func (c *revoker) write(keys []string) (request [][]string) {
	switch c.rand.IntN(4) {
	case 0:
		return [][]string{{"SET", keys[0], "1"}}
	case 1:
		return [][]string{slices.Concat([]string{"MSET"}, strings.Fields(strings.Join(keys, " 1 ")+" 1"))}
	}
	wrap := c.inAnyForm()
	for _, key := range keys {
		request = append(request, wrap("SET", key, "1")...)
	}
	return request
}

// revoke returns whether every node must refuse the user's writes from now on.
func (c *revoker) revoke(user string) bool {
	forms := [][]string{{"SETUSER", user, "-@write"}, {"SETUSER", user, "resetkeys"}, {"SETUSER", user, "resetkeys", "%R~user:*"}, {"DELUSER", user}}
	return c.changeUser(draw(c.worker, forms...)...)
}

// changeUser sends an ACL subcommand, and returns whether every node must follow it from now on. That
// is not so if a quorum was lost meanwhile, in which case all nodes count as hurt.
func (c *worker) changeUser(args ...string) bool {
	before := c.Board.look(c.node)
	if _, f := c.exec(append([]string{"ACL"}, args...)); f != answered || c.Board.touched(before) {
		return false
	}
	if !c.Board.calmSince(before.at) {
		time.Sleep(aclGrace)
	}
	return true
}

func (c *revoker) existing(keys []string) int64 {
	reply, _ := c.ask(append([]string{"EXISTS"}, keys...))
	return reply.Int
}

func (c *revoker) revokeBeforeWrites(user string, sessions []*worker) {
	c.pause(2 * time.Second)
	if !c.revoke(user) {
		return
	}
	keys, requests := numbered(user, 6), make([][][]string, len(sessions))
	for i, s := range sessions {
		requests[i] = c.write(keys)
		_ = s.send(requests[i]...) // the node may have closed the connection
	}
	for i, s := range sessions {
		_, _ = s.receive(len(requests[i]))
	}
	if c.existing(keys) > 0 {
		c.Fault("revoked user: %s wrote after its revocation, with one of %q", user, requests)
	}
}

// revokeWithinPipeline revokes while the rest of a pipeline waits for its client to read.
func (c *revoker) revokeWithinPipeline(user string, s *worker) {
	began, keys := time.Now(), numbered(user, 6)
	write := c.write(keys)
	request := slices.Concat([][]string{{"SET", "user:large", strings.Repeat("x", largeValue)}}, slices.Repeat([][]string{{"GET", "user:large"}}, largeReplies), write)
	if s.send(request...) != nil {
		return
	}
	time.Sleep(100 * time.Millisecond)
	if !c.revoke(user) {
		return
	}
	time.Sleep(100 * time.Millisecond)
	if c.existing(keys) > 0 || !c.Board.calmSince(began) { // the write may have begun in time
		return
	}
	replies, _ := s.receive(len(request))
	if c.existing(keys) > 0 {
		last := resp.Array(replies[max(0, len(replies)-1):]...)
		c.Fault("revoked user: %s wrote in the rest of a pipeline: %q answered %s", user, write, describe(outcome{reply: last}))
	}
}
