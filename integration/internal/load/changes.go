package load

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/integration/internal/check/changefeed"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	feedStreams   = 4 // their hash tags fall in different quarters of the slots
	feedWatchers  = 6
	repliesKept   = 200 // per watcher, for the report of a failure
	pagesPerRound = 20  // read without a pause, so that small pages keep up with the writers

	// slowSyncLimit is how long the initial state is read in small pages only. On a busy machine
	// those fall behind the writers, and the cursor would in the end outlive the history.
	slowSyncLimit = 30 * time.Second
)

// feedCrew is the writers of some streams and the watchers that follow them.
type feedCrew struct {
	watchers []*feedWatcher
}

// Changes returns the crew that checks CHANGES.
func Changes() Crew { return &feedCrew{} }

func (*feedCrew) name() string { return "change event" }

func (f *feedCrew) join(w *Workload) {
	streams := changefeed.NewStreams(w.seed, feedStreams)
	for i, s := range streams {
		c := &feedWriter{w.recruit(i%len(w.addrs), 1<<47), s}
		w.wg.Go(func() { c.run(c.write) })
	}
	for i := range feedWatchers {
		c := &feedWatcher{worker: w.recruit(i%len(w.addrs), 1<<48), streams: streams, number: i}
		c.restart()
		f.watchers = append(f.watchers, c)
		w.wg.Go(func() { c.run(c.watch) })
	}
}

// finish requires every watcher to reach the end of the feed, unless a fault is in progress.
func (f *feedCrew) finish() (events int) {
	var running sync.WaitGroup
	for _, c := range f.watchers {
		running.Go(c.drain)
	}
	running.Wait()
	for _, c := range f.watchers {
		events += c.events
	}
	return events
}

func (f *feedCrew) keepLast() {
	for _, c := range f.watchers {
		c.keep()
	}
}

// A feedWriter applies each transaction of a stream exactly once. A transaction runs only
// if the previous one is the latest, so it can be resent after an unknown outcome.
type feedWriter struct {
	*worker
	stream *changefeed.Stream
}

// guardedScript runs commands if KEYS[1] holds ARGV[1], and returns what it held. Each
// command is preceded by its length.
const guardedScript = `local found = redis.call('GET', KEYS[1]) or '0'
local i = 2
while found == ARGV[1] and i <= #ARGV do
	local length = tonumber(ARGV[i])
	redis.call(unpack(ARGV, i + 1, i + length))
	i = i + length + 1
end
return found`

func (c *feedWriter) write() {
	n := c.stream.Acked.Load() + 1
	resent := c.stream.Sent.Swap(n) == n
	send := c.inTransaction
	if c.rand.IntN(3) == 0 {
		send = c.inScript
	}
	switch found, ok := send(c.stream.SequenceKeys()[0], n); {
	case !ok:
	case found == n-1 || found == n && resent:
		c.stream.Acked.Store(n)
	default:
		c.book.fault("change feed: stream %s is at transaction %d after %d was acknowledged", c.stream.Prefix, found, n-1)
	}
}

// inScript sends transaction n and returns the number that it found in key.
func (c *feedWriter) inScript(key string, n int64) (found int64, ok bool) {
	args := []string{"EVAL", guardedScript, "1", key, strconv.FormatInt(n-1, 10)}
	for _, command := range c.stream.Commands(n) {
		args = append(append(args, strconv.Itoa(len(command))), command...)
	}
	reply, f := c.exec(args)
	found, _ = strconv.ParseInt(reply.Str, 10, 64)
	return found, f == answered
}

// inTransaction is inScript with WATCH and MULTI.
func (c *feedWriter) inTransaction(key string, n int64) (found int64, ok bool) {
	reply, f := c.exec([]string{"WATCH", key}, []string{"GET", key})
	found, _ = strconv.ParseInt(reply.Str, 10, 64) // a missing key is 0
	if f != answered || found != n-1 {
		c.leave() // ends the WATCH
		return found, f == answered
	}
	reply, f = c.exec(slices.Concat([][]string{{"MULTI"}}, c.stream.Commands(n), [][]string{{"EXEC"}})...)
	if i := slices.IndexFunc(reply.Elems, resp.Reply.IsError); i >= 0 {
		c.book.fault("change feed: %q failed: %s", c.stream.Commands(n)[i], reply.Elems[i].Str)
	}
	return found, f == answered && reply.Kind == resp.ArrayKind
}

// A feedWatcher follows a key or prefix, and takes its cursor from node to node.
type feedWatcher struct {
	*worker
	streams []*changefeed.Stream
	number  int

	request []string // up to FROM
	cursor  string
	checker *changefeed.Watcher
	began   time.Time // the last restart
	failed  bool
	events  int
	recent  []feedReply
}

type feedReply struct {
	at      time.Duration
	node    int
	request []string
	events  []changefeed.Event
}

// restart discards the state. Watchers differ in their kind of scope.
func (c *feedWatcher) restart() {
	s := c.streams[c.rand.IntN(len(c.streams))]
	mode, scope := "PREFIX", changefeed.Prefix
	switch keys := s.SequenceKeys(); c.number % 3 {
	case 1:
		scope = s.Prefix
	case 2:
		mode, scope = "KEY", keys[c.rand.IntN(len(keys))]
	}
	c.request, c.cursor = []string{"CHANGES", mode, scope, "FROM"}, "0"
	c.checker, c.began = changefeed.NewWatcher(c.streams, scope), time.Now()
}

// watch reads some replies. The first watcher of each kind never restarts, so that its
// cursor lives through every fault.
func (c *feedWatcher) watch() {
	if c.number >= 3 && c.checker.Synced() && c.rand.IntN(40) == 0 {
		c.restart()
	}
	for range pagesPerRound {
		count := 1 + c.rand.IntN(8)
		if (c.checker.Synced() || time.Since(c.began) > slowSyncLimit) && c.rand.IntN(2) == 0 {
			count = 1000
		}
		options := []string{"COUNT", strconv.Itoa(count)}
		if c.rand.IntN(2) == 0 {
			options = append(options, "BLOCK", "100")
		}
		if events, ok := c.read(options...); !ok || c.checker.Synced() && events < count {
			break
		}
	}
	if c.rand.IntN(10) == 0 {
		c.home = c.rand.IntN(len(c.addrs))
	}
}

// isIdleGroupGap recognizes the one COMPACTED that the manual allows here: that of a cursor which started while a
// group without slots was down. Such a cursor has the largest revision for that group.
func isIdleGroupGap(request []string, reply resp.Reply) bool {
	return request[0] == "CHANGES" && strings.HasPrefix(reply.Str, "COMPACTED") && missesIdleGroup(request[4])
}

func missesIdleGroup(cursor string) bool {
	positions, _ := base64.RawURLEncoding.DecodeString(cursor[1:])
	return bytes.Contains(positions, binary.AppendUvarint(nil, math.MaxUint64))
}

// read checks one reply and returns its number of events. No cursor gets old enough for
// COMPACTED, which exec reports like any other unexpected error.
func (c *feedWatcher) read(options ...string) (int, bool) {
	if c.failed {
		return 0, false
	}
	request := slices.Concat(c.request, []string{c.cursor}, options)
	c.checker.BeforeRequest()
	reply, f := c.exec(request)
	if f != answered {
		c.failed = strings.HasPrefix(reply.Str, "COMPACTED")
		return 0, false
	}
	if isIdleGroupGap(request, reply) {
		c.restart()
		return 0, true
	}
	cursor, events, err := changefeed.ParseReply(reply)
	c.recent = append(c.recent[max(0, len(c.recent)-repliesKept):], feedReply{time.Duration(c.now()), c.node, request, events})
	if err == nil {
		err = c.checker.Apply(events)
	}
	if err != nil {
		c.failed = true
		c.book.fault("change feed: %q at node %d: %v (the last replies are in %s)", request, c.node+1, err, c.keep())
		return 0, false
	}
	c.cursor = cursor
	c.events += len(events)
	return len(events), true
}

// isInterruptedWatch recognizes the reply to a blocked CHANGES at a node that shuts down.
func isInterruptedWatch(args []string, r resp.Reply) bool {
	return args[0] == "CHANGES" && strings.HasPrefix(r.Str, "UNBLOCKED ")
}

// drain reads until a reply is empty, which the checker accepts only at the end of the feed.
func (c *feedWatcher) drain() {
	defer c.leave()
	// Each attempt counts as at most a second, so that one stall of the host fails nothing.
	for spent := time.Duration(0); !c.failed && !c.Board.anyHurt(); {
		if spent > cluster.OpTimeout {
			c.book.fault("change feed: %q did not reach the end in %v (the last replies are in %s)", c.request, cluster.OpTimeout, c.keep())
			return
		}
		began := time.Now()
		if c.connect() {
			if events, ok := c.read(); ok && events == 0 && c.checker.Synced() {
				return
			}
		}
		spent += min(time.Since(began), time.Second)
	}
}

// keep writes the recent replies to a file and returns its name.
func (c *feedWatcher) keep() string {
	var text strings.Builder
	for _, r := range c.recent {
		fmt.Fprintf(&text, "%v node %d: %s\n", r.at, r.node+1, strings.Join(r.request, " "))
		for _, e := range r.events {
			fmt.Fprintf(&text, "\t%v\n", e)
		}
	}
	name := filepath.Join(c.book.artifacts(), fmt.Sprintf("changes-%d.txt", c.number))
	if err := os.WriteFile(name, []byte(text.String()), 0o644); err != nil {
		return err.Error()
	}
	return name
}
