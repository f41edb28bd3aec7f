package load

import (
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"coordd/resp"
)

// arrivalTime lets a step whose reply is not awaited take effect once it has begun, also across groups on slow disks.
const arrivalTime = 400 * time.Millisecond

// pollTime is the default request-timeout.
const pollTime = 5 * time.Second

const beginPollInterval = 20 * time.Millisecond

//go:embed scenarios.txt
var scenarioText string

// Scenarios returns the crew that plays those of scenarios.txt in turn. They reach the commands and
// connection states that no other crew uses.
func Scenarios() Crew {
	var all [][]string
	for block := range strings.SplitSeq(strings.TrimSpace(scenarioText), "\n\n") {
		if lines := strings.Split(block, "\n"); !strings.HasPrefix(lines[len(lines)-1], "#") {
			all = append(all, lines)
		}
	}
	return &owners{requests: "scenario", clients: 6, newClient: func(c keyOwner) func() {
		next := c.rand.IntN(len(all))
		return func() {
			next++
			s := scenario{keyOwner: c, prefix: fmt.Sprintf("scenario:%d:%d:", c.id, next), began: time.Now(), conns: map[byte]*worker{}}
			s.play(all[next%len(all)])
		}
	}}
}

// scenario is one performance, on keys of its own.
type scenario struct {
	keyOwner
	prefix string
	began  time.Time
	conns  map[byte]*worker
	last   resp.Reply
}

func (s *scenario) play(lines []string) {
	defer func() {
		for _, c := range s.conns {
			c.leave()
		}
	}()
	for _, line := range lines[1:] {
		got, ok := s.step(line)
		for end := time.Now().Add(pollTime); !ok && line[1] == '?' && time.Now().Before(end); got, ok = s.step(line) {
			time.Sleep(arrivalTime)
		}
		if ok {
			continue
		}
		if s.Board.calmSince(s.began) { // a fault may fail a step, or change the order of steps that do not wait
			s.Fault("scenario %q on %s: %s got %.300s", lines[0], s.prefix, line, got)
		}
		return
	}
	s.crew.answered.Add(1)
}

// step returns the replies of a line, and whether they are as wanted.
func (s *scenario) step(line string) (got string, ok bool) {
	c := s.conn(line[0])
	if c == nil {
		return "no connection", false
	}
	requests, want, _ := strings.Cut(strings.ReplaceAll(line[2:], "$", s.prefix), " => ")
	requests = strings.NewReplacer("LAST", describe(outcome{reply: s.last}), "NEWEST", "$").Replace(requests)
	var commands [][]string
	for request := range strings.SplitSeq(requests, " ; ") {
		if args, _ := resp.SplitArgs(request); len(args) > 0 {
			commands = append(commands, args)
		}
	}
	switch line[1] {
	case 'x':
		c.leave()
		delete(s.conns, line[0])
		time.Sleep(arrivalTime)
		return "", true
	case '!':
		if err := s.begin(c, commands); err != nil {
			return err.Error(), false
		}
		time.Sleep(arrivalTime)
		return "", true
	}
	if err := c.send(commands...); err != nil {
		return err.Error(), false
	}
	replies, err := c.receive(max(len(commands), 1))
	if err != nil {
		return err.Error(), false
	}
	got = describe(outcome{reply: resp.Array(replies...)})
	got, want = got[1:len(got)-1], strings.NewReplacer("[", `\[`, "]", `\]`).Replace(want)
	if ok = regexp.MustCompile("^(?s:" + want + ")$").MatchString(got); ok {
		s.last = replies[len(replies)-1]
	}
	return got, ok
}

// begin sends commands, and waits until their node has begun to run them. It may first let them wait for
// a stalled connection, for longer than arrivalTime.
func (s *scenario) begin(c *worker, commands [][]string) error {
	id, err := c.conn.Do("CLIENT", "ID")
	if err != nil {
		return err
	}
	if err := c.send(commands...); err != nil {
		return err
	}
	observer := s.another(c.node)
	if observer == nil {
		return errors.New("no connection")
	}
	defer observer.leave()
	for end := time.Now().Add(pollTime); time.Now().Before(end); time.Sleep(beginPollInterval) {
		client, err := observer.conn.Do("CLIENT", "LIST", "ID", strconv.FormatInt(id.Int, 10))
		if err != nil || !strings.Contains(client.Str, " cmd=client|id ") {
			return err
		}
	}
	return errors.New("the commands have not begun")
}

func (s *scenario) conn(name byte) *worker {
	if s.conns[name] == nil {
		node := s.anyNode()
		if a := s.conns['a']; name == 'n' && a != nil {
			node = a.node
		}
		s.conns[name] = s.another(node)
	}
	return s.conns[name]
}
