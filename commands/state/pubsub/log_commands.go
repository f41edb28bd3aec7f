package pubsub

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Replies are part of the replicated state, so these texts cannot change.
var (
	errBadRegistration = resp.Error("ERR a registration of the log does not decode")
	errBadCommand      = resp.Error("ERR a word of the log does not decode")
)

// Count is a number of subscribers of a topic.
type Count struct {
	Topic Topic
	N     int
}

func appendCounts(args []string, list []Count) []string {
	for _, c := range list {
		args = append(args, c.Topic.String(), strconv.Itoa(c.N))
	}
	return args
}

// parseCounts skips the topics of unknown kinds.
func parseCounts(args []string) []Count {
	list := make([]Count, 0, len(args)/2)
	for ; len(args) >= 2; args = args[2:] {
		if t, ok := parseTopic(args[0]); ok {
			list = append(list, Count{t, parseCount(args[1])})
		}
	}
	return list
}

// Registration is logcmd.Subscribers, which replaces a node's counts of some topics. Its effect is Registered.
type Registration struct {
	Node         string
	Start, Batch uint64
	AsksSlots    bool // the effect is to say which slots the group serves
	Counts       []Count
}

// askSlots encodes AsksSlots as a topic, which releases without it skip.
const askSlots = "?"

// Command encodes r.
func (r Registration) Command() []string {
	args := []string{logcmd.Subscribers, r.Node, strconv.FormatUint(r.Start, 10), strconv.FormatUint(r.Batch, 10)}
	if r.AsksSlots {
		args = append(args, askSlots, "0")
	}
	return appendCounts(args, r.Counts)
}

func parseRegistration(args []string) (r Registration, ok bool) {
	start, errStart := strconv.ParseUint(args[2], 10, 64)
	batch, errBatch := strconv.ParseUint(args[3], 10, 64)
	if errStart != nil || errBatch != nil || len(args)%2 != 0 {
		return r, false
	}
	r = Registration{Node: args[1], Start: start, Batch: batch, Counts: parseCounts(args[4:])}
	for i := 4; i < len(args); i += 2 {
		r.AsksSlots = r.AsksSlots || args[i] == askSlots
	}
	return r, true
}

func register(tx *store.Tx, args []string) resp.Reply {
	r, ok := parseRegistration(args)
	if !ok {
		return errBadRegistration
	}
	c := countsOf(tx)
	switch known := c.start(r.Node); {
	case r.Start < known:
		return resp.OK
	case r.Start > known:
		c.restart(r.Node, r.Start)
	}
	c.dropImportedPatterns(r.Node)
	for _, count := range r.Counts {
		if count.Topic.isCountedIn(tx) {
			c.set(r.Node, count.Topic, count.N)
		}
	}
	effect := Registered{Node: strings.Clone(r.Node), Start: r.Start, Batch: r.Batch, AskedSlots: r.AsksSlots}
	if served, restricted := tx.Slots().Served(); restricted && r.AsksSlots {
		effect.Slots = new(*served)
	}
	tx.Emit(effect)
	return resp.OK
}

// Subscription is logcmd.Subscribes. It takes the place of SUBSCRIBE in a transaction, so that a later
// PUBLISH there counts the client and reaches it. Its effect is Subscribed.
type Subscription struct {
	Node       string
	Start      uint64
	Author     string  // of the client's EXEC
	Increments []Count // 1 if the group counts the topic, otherwise 0
}

// Command encodes s.
func (s Subscription) Command() []string {
	return appendCounts([]string{logcmd.Subscribes, s.Node, strconv.FormatUint(s.Start, 10), s.Author}, s.Increments)
}

func parseSubscription(args []string) (s Subscription, ok bool) {
	start, _ := strconv.ParseUint(args[2], 10, 64)
	s = Subscription{Node: args[1], Start: start, Author: args[3], Increments: parseCounts(args[4:])}
	return s, strconv.FormatUint(start, 10) == args[2]
}

func subscribe(tx *store.Tx, args []string) resp.Reply {
	c := countsOf(tx)
	s, ok := parseSubscription(args)
	if c.start(s.Node) != s.Start || !ok {
		return resp.OK // that start has not registered yet, or is over
	}
	effect := Subscribed{Node: strings.Clone(s.Node), Start: s.Start, Author: strings.Clone(s.Author)}
	for _, increment := range s.Increments {
		t := increment.Topic
		if t.isCountedIn(tx) {
			c.set(s.Node, t, c.get(s.Node, t)+increment.N)
		} else if !t.SpansGroups() {
			continue
		}
		effect.Topics = append(effect.Topics, Topic{t.Kind, strings.Clone(t.Text)})
	}
	tx.Emit(effect)
	return resp.OK
}

// Forget is logcmd.ForgetSubscribers, which drops a node's counts. Its effect is Forgotten.
type Forget struct {
	Node string
	// Before limits it to earlier starts of the node. 0 means any start: the node is silent, and registers
	// again if it is still alive. math.MaxUint64 means that the node was removed for good; from feature
	// version 5, its start is then deleted too.
	Before uint64
}

// Command encodes f.
func (f Forget) Command() []string {
	return []string{logcmd.ForgetSubscribers, f.Node, strconv.FormatUint(f.Before, 10)}
}

func parseForget(args []string) (f Forget, ok bool) {
	before, err := strconv.ParseUint(args[2], 10, 64)
	return Forget{args[1], before}, err == nil
}

func forget(tx *store.Tx, args []string) resp.Reply {
	f, ok := parseForget(args)
	if !ok {
		return errBadCommand
	}
	c := countsOf(tx)
	start := c.start(f.Node)
	if f.Before == 0 || start < f.Before {
		c.forget(f.Node)
		tx.Emit(Forgotten{strings.Clone(f.Node), start})
	}
	if f.Before == math.MaxUint64 && tx.FeatureVersion() >= features.V5 {
		c.system.Delete(startKey + f.Node)
	}
	return resp.OK
}

// ForgetAll returns the log commands that drop the subscribers of all nodes.
func ForgetAll(tx *store.Tx) (cmds [][]string) {
	for _, node := range countsOf(tx).nodes() {
		cmds = append(cmds, Forget{Node: node}.Command())
	}
	return cmds
}

// Miss is a key that a read did not find.
type Miss struct {
	DB  int
	Key string
}

// Misses is logcmd.Missed. Reads are not in the log, so it gives every node their keymiss events.
type Misses []Miss

// Command encodes m.
func (m Misses) Command() []string {
	args := []string{logcmd.Missed}
	for _, miss := range m {
		args = append(args, strconv.Itoa(miss.DB), miss.Key)
	}
	return args
}

// parseMisses also returns the misses before a malformed one.
func parseMisses(args []string) (m Misses, ok bool) {
	for args = args[1:]; len(args) >= 2; args = args[2:] {
		db, err := strconv.Atoi(args[0])
		if err != nil || db < 0 || db >= commands.Databases {
			return m, false
		}
		m = append(m, Miss{db, args[1]})
	}
	return m, true
}

func notifyMisses(tx *store.Tx, args []string) resp.Reply {
	misses, ok := parseMisses(args)
	for _, miss := range misses {
		core.Notify(tx.On(miss.DB), core.MissEvents, "keymiss", miss.Key)
	}
	if !ok {
		return errBadCommand
	}
	return resp.OK
}
