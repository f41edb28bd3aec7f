package load

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/integration/internal/check/notifications"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	subscribersPerNode = 2
	noticePrefix       = "{notice}:"
	noticeChannel      = "__keyspace@0__:" + noticePrefix
	noticeJournal      = noticePrefix + "journal"
	journalEvery       = 100 * time.Millisecond // it is read
	journalTrim        = 5000                   // entries after which it is trimmed
	idle               = 24 * time.Hour         // that a subscriber waits for a message
)

// watchers are writers of keys and, on every node, subscribers to their events.
type watchers struct {
	w *Workload

	mu       sync.Mutex // guards all below
	judge    *notifications.Judge
	number   int
	reported int // of the judge's faults
	subs     map[*subscriber]*cluster.Client
	over     bool // subscribers leave

	scribe   *worker
	position string // in the journal
	since    int    // entries since it was trimmed
	leaving  sync.WaitGroup
}

// Notifications makes the crew.
func Notifications() Crew {
	return &watchers{judge: notifications.New(noticeNumber), subs: map[*subscriber]*cluster.Client{}, position: "-"}
}

func (*watchers) name() string { return "keyspace event" }

func (n *watchers) join(w *Workload) {
	n.w = w
	for i, addr := range w.addrs {
		if !w.Board.down(i) {
			if r, err := w.do(addr, "CONFIG", "SET", "notify-keyspace-events", "KEA"); err != nil || r.IsError() {
				w.book.fault("CONFIG SET notify-keyspace-events: %v %s", err, r.Str)
			}
		}
		writer := &noticeWriter{worker: w.recruit(i, 1<<42), crew: n}
		w.wg.Go(func() { writer.run(writer.write) })
		for j := range subscribersPerNode {
			s := &subscriber{worker: w.recruit(i, 1<<43), crew: n, nth: j}
			n.leaving.Go(s.listen) // ends in finish
		}
	}
	n.scribe = w.recruit(0, 1<<44)
	w.wg.Go(n.follow)
}

// follow reads the journal until the workload is halted.
func (n *watchers) follow() {
	for {
		select {
		case <-n.w.stop:
			return
		case <-time.After(journalEvery):
			n.catchUp()
		}
	}
}

// catchUp reads what is new in the journal, and has everything judged that is
// known. It tells whether the journal could be read to its end.
func (n *watchers) catchUp() bool {
	for {
		reply, done := n.scribe.insist(dialPause, []string{"XRANGE", noticeJournal, n.position, "+", "COUNT", "1000"})
		if !done {
			return false
		}
		var written []int
		for _, e := range reply.Elems {
			n.position = "(" + e.Elems[0].Str
			number, _ := strconv.Atoi(e.Elems[1].Elems[1].Str)
			written = append(written, number)
		}
		n.mu.Lock()
		n.judge.Journal(written...)
		n.judge.Settle()
		n.report()
		n.mu.Unlock()
		if n.since += len(written); n.since > journalTrim {
			n.since = 0
			n.scribe.insist(dialPause, []string{"XTRIM", noticeJournal, "MINID", n.position[1:]})
		}
		if len(written) == 0 {
			return true
		}
	}
}

// report hands on what the judge found. The caller holds mu.
func (n *watchers) report() {
	found := n.judge.Faults()[n.reported:]
	if len(found) == 0 {
		return
	}
	n.reported += len(found)
	kept := n.keep()
	for _, fault := range found {
		n.w.book.fault("keyspace events: %s (the journal is in %s)", fault, kept)
	}
}

// keepLast has nothing to do: of what all have seen the judge keeps nothing, and the rest
// was a fault.
func (*watchers) keepLast() {}

// keep writes the journal and what was seen of it to a file.
func (n *watchers) keep() string {
	name := filepath.Join(n.w.book.artifacts(), "events.txt")
	if err := os.WriteFile(name, []byte(n.judge.History()), 0o644); err != nil {
		return err.Error()
	}
	return name
}

// finish gives the subscribers the time that they need to see the last, then
// sends them away. Of a run that was cut short under a fault the ends are not
// judged.
func (n *watchers) finish() int {
	whole := false
	for end := time.Now().Add(cluster.OpTimeout); time.Now().Before(end) && !whole; time.Sleep(cluster.PollEvery) {
		whole = n.catchUp() && n.settled()
	}
	n.mu.Lock()
	n.over = true
	if whole || !n.w.Board.anyHurt() {
		n.judge.Finish()
	}
	n.report()
	for _, conn := range n.subs {
		conn.Close()
	}
	n.mu.Unlock()
	n.leaving.Wait()
	n.scribe.leave()
	return n.judge.Events()
}

// settled tells whether nobody has anything more to see, or it is no use to wait.
func (n *watchers) settled() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.judge.Settled() || len(n.judge.Faults()) > 0
}

// noticeNumber finds the number of the write that an event begins.
func noticeNumber(event string) int {
	number, isFirst := strings.CutPrefix(event, "set mark:")
	if !isFirst {
		return 0
	}
	i, _ := strconv.Atoi(number)
	return i
}

// A noticeWriter is one client that writes.
type noticeWriter struct {
	*worker
	crew *watchers
}

// An act is commands with their events, each with the key it is about.
type act struct {
	commands string // with their keys second; parted by semicolons
	events   []string
}

// acts have events that do not depend on what was there before. N stands for
// the number of the write.
var acts = []act{
	{"SET string N", []string{"set string"}},
	{"SET mortal N PX 3600000", []string{"set mortal", "expire mortal"}},
	{"SETRANGE ranged 0 N", []string{"setrange ranged"}},
	{"INCR counter", []string{"incrby counter"}},
	{"HSET hash field N", []string{"hset hash"}},
	{"HINCRBY hash count 1", []string{"hincrby hash"}},
	{"ZADD sorted N member", []string{"zadd sorted"}},
	{"LPUSH list N; LTRIM list 0 9", []string{"lpush list", "ltrim list"}},
	{"SADD set N; SREM set N", []string{"sadd set", "srem set", "del set"}},
}

// The first event of a write tells its number, and the journal that it took effect.
var (
	firstAct = act{"SET mark:N 1; XADD journal * n N", []string{"set mark:N", "xadd journal"}}
	lastAct  = act{"DEL mark:N", []string{"del mark:N"}}
)

// draw makes the commands of a write and its events.
func (c *noticeWriter) draw(number int) (commands [][]string, events []string) {
	all := []act{firstAct}
	for _, i := range c.rand.Perm(len(acts))[:1+c.rand.IntN(3)] {
		all = append(all, acts[i])
	}
	numbered := strings.NewReplacer("N", strconv.Itoa(number))
	for _, a := range append(all, lastAct) {
		for _, line := range strings.Split(a.commands, "; ") {
			args := strings.Fields(line)
			for i := 1; i < len(args); i++ {
				args[i] = numbered.Replace(args[i])
			}
			args[1] = noticePrefix + args[1]
			commands = append(commands, args)
		}
		for _, event := range a.events {
			events = append(events, numbered.Replace(event))
		}
	}
	return commands, events
}

// write does one write: in MULTI, or in one case of four as a script.
func (c *noticeWriter) write() {
	c.crew.mu.Lock()
	c.crew.number++
	number := c.crew.number
	commands, events := c.draw(number)
	w := &notifications.Write{Call: c.now(), Events: events}
	c.crew.judge.Sent(number, w)
	c.crew.mu.Unlock()
	if c.rand.IntN(4) == 0 {
		commands = [][]string{asScript(commands)}
	} else {
		commands = append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})
	}
	reply, f := c.exec(commands...)
	back := c.now()
	for _, e := range reply.Elems {
		if e.IsError() {
			c.book.fault("%q answered %s", commands, e.Str)
		}
	}
	c.crew.mu.Lock()
	defer c.crew.mu.Unlock()
	switch f {
	case answered:
		w.Return = back
	case refused:
		c.crew.judge.Withdrawn(number)
	}
}

// asScript packs commands into one script: before each stands how many words it has.
func asScript(commands [][]string) []string {
	args := []string{"EVAL", `local i = 1
while i <= #ARGV do
	local words = tonumber(ARGV[i])
	redis.call(unpack(ARGV, i + 1, i + words))
	i = i + words + 1
end
return 'OK'`, "1", noticeJournal}
	for _, command := range commands {
		args = append(append(args, strconv.Itoa(len(command))), command...)
	}
	return args
}

// A subscriber listens at one node, again and again as connections are lost.
type subscriber struct {
	*worker
	crew *watchers
	nth  int
	made int
	gaps int // gapDisconnects when the connection began
}

// listen goes on until the crew is told to leave.
func (s *subscriber) listen() {
	for !s.isOver() {
		s.subscribe()
		time.Sleep(dialPause)
	}
}

func (s *subscriber) isOver() bool {
	s.crew.mu.Lock()
	defer s.crew.mu.Unlock()
	return s.crew.over
}

// subscribe is one connection, from its beginning to its end.
func (s *subscriber) subscribe() {
	before := s.Board.look(s.home)
	if s.Board.down(s.home) {
		return
	}
	s.gaps = s.gapDisconnects()
	conn, err := s.Dial(s.addrs[s.home])
	if err != nil {
		s.lost(before, err)
		return
	}
	defer conn.Close()
	s.made++
	name := fmt.Sprintf("connection %d of subscriber %d of node %d", s.made, s.nth+1, s.home+1)
	seen := s.begin(name, conn)
	defer s.end(seen)
	asked := time.Now()
	reply, err := conn.Do("PSUBSCRIBE", noticeChannel+"*")
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	if err != nil {
		s.lost(before, err)
		return
	}
	conn.Timeout = idle
	s.crew.mu.Lock()
	seen.Confirmed(s.now(), time.Since(asked) >= requestTimeout)
	s.crew.mu.Unlock()
	for {
		message, err := conn.Receive()
		if err != nil {
			s.lost(before, err)
			return
		}
		s.hear(seen, message)
	}
}

// begin enters a connection, which finish may close.
func (s *subscriber) begin(name string, conn *cluster.Client) *notifications.Connection {
	s.crew.mu.Lock()
	defer s.crew.mu.Unlock()
	s.crew.subs[s] = conn
	if s.crew.over {
		conn.Close()
	}
	return s.crew.judge.Connect(name, s.now())
}

func (s *subscriber) end(seen *notifications.Connection) {
	s.crew.mu.Lock()
	defer s.crew.mu.Unlock()
	delete(s.crew.subs, s)
	seen.Close()
}

// hear tells the judge of an event. That the journal was trimmed, or was missing, is no event of
// a write.
func (s *subscriber) hear(seen *notifications.Connection, m resp.Reply) {
	if len(m.Elems) != 4 || m.Elems[0].Str != "pmessage" {
		s.book.fault("keyspace events: node %d sent %s", s.home+1, describe(outcome{reply: m}))
		return
	}
	key := strings.TrimPrefix(m.Elems[2].Str, noticeChannel)
	if name := m.Elems[3].Str; name != "xtrim" && name != "keymiss" {
		s.crew.mu.Lock()
		seen.Saw(name + " " + key)
		s.crew.mu.Unlock()
	}
}

func (s *subscriber) gapDisconnects() int {
	if s.GapDisconnects == nil {
		return 0
	}
	return s.GapDisconnects(s.home)
}

// lost notes the end of a connection, which must not come of itself.
func (s *subscriber) lost(before sight, err error) {
	if !s.isOver() && !s.Board.touched(before) && s.gapDisconnects() == s.gaps {
		s.book.fault("keyspace events: a subscriber of node %d, which nobody hurt, has no connection: %v", s.home+1, err)
	}
}
