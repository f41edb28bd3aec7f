package load

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"coordd/integration/internal/check/listappend"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	appendersPerNode = 2
	appendKeys       = 4    // that a transaction chooses from
	untaggedKeys     = 12   // of a generation across groups, so that several transactions hold keys at once
	appendOps        = 4    // in a transaction, at most, beside what WATCH guards
	appendEach       = 1200 // transactions over the same keys
)

// appends are clients that append to lists and read them in transactions and
// scripts. Their histories must be strictly serializable, and a transaction of
// unknown outcome must be there wholly or not at all (promises P2 and P3).
type appends struct {
	w      *Workload
	across bool // the keys have no hash tag, and some requests use ONCE

	mu      sync.Mutex
	current *generation
	made    int // generations
	judged  int // transactions

	full   chan *generation
	judges sync.WaitGroup
}

// A generation is some keys with the history of all the
// transactions on them, so it can be judged by itself.
type generation struct {
	name     string // of its file
	keys     []string
	value    int // the last that was given out; under appends.mu, like all below
	history  []listappend.Transaction
	begun    int
	inFlight int
	kept     bool // in a file
}

func readAll(keys []string) (ops []listappend.Op) {
	for _, key := range keys {
		ops = append(ops, listappend.Read(key))
	}
	return ops
}

// Appends makes the crew, with the keys of each transaction in one slot.
func Appends() Crew { return &appends{full: make(chan *generation, 64)} }

func appendsAcrossGroups() Crew { return &appends{across: true, full: make(chan *generation, 64)} }

func (a *appends) name() string {
	if a.across {
		return "untagged transaction"
	}
	return "transaction of appends"
}

func (a *appends) join(w *Workload) {
	a.w, a.current = w, a.fresh()
	perNode := appendersPerNode
	if a.across {
		perNode = 1 // each transaction keeps others waiting for several commits
	}
	for i := range perNode * len(w.addrs) {
		c := &appender{worker: w.recruit(i%len(w.addrs), 1<<40), crew: a}
		w.wg.Go(func() {
			if a.across {
				c.crosses, c.contended, c.once = true, true, w.newResender(c.home)
				defer c.once.leave()
			}
			c.run(c.transact)
		})
	}
	judge := w.recruit(0, 1<<41)
	judge.crosses = a.across
	a.judges.Go(func() { // ends in finish
		defer judge.leave()
		for g := range a.full {
			a.judge(judge, g)
		}
	})
}

// fresh makes keys that no run on this cluster has used. The caller holds mu, or
// is alone.
func (a *appends) fresh() *generation {
	a.made++
	if a.across {
		return &generation{name: fmt.Sprint("untagged-", a.made), keys: numbered(fmt.Sprintf("append:%d:", a.made), untaggedKeys)}
	}
	return &generation{name: fmt.Sprint("append-", a.made), keys: numbered(fmt.Sprintf("{append:%d}:", a.made), appendKeys)}
}

// begin opens a transaction, and gives it values of its own to append: those
// down from the one that it returns, as many as there may be appends.
func (a *appends) begin() (*generation, int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	g := a.current
	g.inFlight++
	g.value += appendOps + 1
	if g.begun++; g.begun == appendEach {
		a.current = a.fresh()
	}
	return g, g.value
}

// end writes down what came of a transaction; nil when it has nothing to tell.
func (a *appends) end(g *generation, t *listappend.Transaction) {
	a.mu.Lock()
	if g.inFlight--; t != nil {
		g.history = append(g.history, *t)
	}
	full := g.inFlight == 0 && g.begun >= appendEach
	a.mu.Unlock()
	if full {
		a.full <- g
	}
}

// judge reads all keys of a generation for the last time, checks its history,
// and removes the keys.
func (a *appends) judge(c *worker, g *generation) {
	last := listappend.Transaction{Client: c.id, Call: c.now(), Ops: readAll(g.keys)}
	if reply, done := c.insist(cluster.OpTimeout, inMulti(last.Ops)...); done && c.fill(&last, reply) {
		last.Return = c.now()
		g.history = append(g.history, last)
	}
	found := listappend.Check(g.history)
	for _, anomaly := range found {
		a.w.book.fault("appends to %s...: %v\n(the history is in %s)", g.keys[0], anomaly, a.keep(g, found))
	}
	if len(found) == 0 {
		c.insist(cluster.OpTimeout, append([]string{"UNLINK"}, g.keys...))
	}
	a.mu.Lock()
	a.judged += len(g.history)
	a.mu.Unlock()
}

// keep writes the history and its anomalies to a file.
func (a *appends) keep(g *generation, found []listappend.Anomaly) string {
	g.kept = true
	var text strings.Builder
	for _, anomaly := range found {
		fmt.Fprintf(&text, "%v\n\n", anomaly)
	}
	for i, t := range g.history {
		fmt.Fprintf(&text, "T%d: %v\n", i, t)
	}
	name := filepath.Join(a.w.book.artifacts(), g.name+".txt")
	if err := os.WriteFile(name, []byte(text.String()), 0o644); err != nil {
		return err.Error()
	}
	return name
}

func (a *appends) keepLast() {
	if !a.current.kept {
		a.keep(a.current, nil)
	}
}

func (a *appends) finish() int {
	a.full <- a.current
	close(a.full)
	a.judges.Wait()
	return a.judged
}

// An appender is one client.
type appender struct {
	*worker
	crew *appends
	once *resender // nil unless the crew works across groups
}

// transact does one transaction, of one of the forms there are.
func (c *appender) transact() {
	g, value := c.crew.begin()
	keys := g.keys[c.rand.IntN(len(g.keys)-appendKeys+1):][:appendKeys]
	t := &listappend.Transaction{Client: c.id, Call: c.now()}
	for range 1 + c.rand.IntN(appendOps) {
		key := keys[c.rand.IntN(len(keys))]
		if c.rand.IntN(2) == 0 {
			t.Ops = append(t.Ops, listappend.Read(key))
			continue
		}
		t.Ops = append(t.Ops, listappend.Append(key, value, 0))
		value--
	}
	var reply resp.Reply
	var f fate
	switch n := c.rand.IntN(20); {
	case c.crew.across && c.rand.IntN(2) == 0:
		reply, f = c.acrossGroups(keys, t)
	case n < 11:
		reply, f = c.exec(inMulti(t.Ops)...)
	case n < 15:
		reply, f = c.exec(inScript("EVAL", keys, t.Ops))
	case n < 17:
		t.Ops = t.Ops[:1]
		reply, f = c.exec(command(t.Ops[0]))
		reply = resp.Array(reply)
	case n < 19:
		key := keys[c.rand.IntN(len(keys))]
		t.Ops = append([]listappend.Op{listappend.Read(key), listappend.Append(key, value, 0)}, t.Ops...)
		reply, f = c.guarded(t.Ops)
	default:
		commands := inMulti(t.Ops)
		commands[len(commands)-1] = []string{"DISCARD"}
		if _, f = c.exec(commands...); f == answered {
			f = refused
		}
	}
	t.Return = c.now()
	switch {
	case f == refused || f == answered && reply.Kind == resp.NullKind || reply.Kind == resp.NullArrayKind:
		t.Outcome = listappend.Failed
	case f == open:
		t.Outcome = listappend.Unknown
		c.id = int(c.nextID.Add(1))
	case !c.fill(t, reply):
		t = nil
	}
	c.crew.end(g, t)
}

// acrossGroups does a transaction in one of the forms that take a path of their own across groups.
func (c *appender) acrossGroups(keys []string, t *listappend.Transaction) (resp.Reply, fate) {
	declared := keys[:c.rand.IntN(len(keys))]
	switch c.rand.IntN(10) {
	case 0, 1:
		return c.exec(inScript("EVAL", declared, t.Ops))
	case 2:
		return c.once.exactlyOnce(inScript("EVAL", declared, t.Ops))
	case 3, 4:
		return c.once.exactlyOnce(inMulti(t.Ops)...)
	case 5:
		t.Ops = readAll(keys)
		return c.exec(inMulti(t.Ops)...)
	case 6:
		t.Ops = readAll(keys)
		return c.exec(inScript("EVAL_RO", declared, t.Ops))
	}
	t.Ops = []listappend.Op{listappend.Read(t.Ops[0].Key)} // it must wait while the key is held
	reply, f := c.exec(command(t.Ops[0]))
	return resp.Array(reply), f
}

// guarded does operations of which the first, a read, comes before MULTI, under
// WATCH: when EXEC is carried out, nothing has come between.
func (c *appender) guarded(ops []listappend.Op) (resp.Reply, fate) {
	seen, f := c.exec([]string{"WATCH", ops[0].Key}, command(ops[0]))
	if f != answered {
		c.leave()            // so that nothing stays watched
		return seen, refused // nothing was asked for but to read
	}
	reply, f := c.exec(inMulti(ops[1:])...)
	if f == answered && reply.Kind == resp.ArrayKind {
		reply.Elems = append([]resp.Reply{seen}, reply.Elems...)
	}
	return reply, f
}

// command is an operation as a client sends it.
func command(op listappend.Op) []string {
	if op.Append != 0 {
		return []string{"RPUSH", op.Key, strconv.Itoa(op.Append)}
	}
	return []string{"LRANGE", op.Key, "0", "-1"}
}

func inMulti(ops []listappend.Op) [][]string {
	var commands [][]string
	for _, op := range ops {
		commands = append(commands, command(op))
	}
	return transaction(commands...)
}

// appendScript does operations: a key and a value to append, or a key and "" to
// read it.
const appendScript = `local replies = {}
for i = 1, #ARGV, 2 do
	if ARGV[i+1] == '' then
		replies[#replies+1] = redis.call('LRANGE', ARGV[i], 0, -1)
	else
		replies[#replies+1] = redis.call('RPUSH', ARGV[i], ARGV[i+1])
	end
end
return replies`

func inScript(name string, keys []string, ops []listappend.Op) []string {
	args := append([]string{name, appendScript, strconv.Itoa(len(keys))}, keys...)
	for _, op := range ops {
		value := ""
		if op.Append != 0 {
			value = strconv.Itoa(op.Append)
		}
		args = append(args, op.Key, value)
	}
	return args
}

// fill enters what a transaction's operations answered. It tells whether that
// had the right form.
func (c *worker) fill(t *listappend.Transaction, reply resp.Reply) bool {
	ok := len(reply.Elems) == len(t.Ops)
	for i := 0; ok && i < len(t.Ops); i++ {
		op, r := &t.Ops[i], reply.Elems[i]
		if op.Append != 0 {
			op.Length, ok = int(r.Int), r.Kind == resp.IntKind && r.Int > 0
			continue
		}
		op.Values, ok = integers(r)
	}
	if !ok {
		c.book.fault("client %d: %v was answered with %s", t.Client, *t, describe(outcome{reply: reply}))
	}
	return ok
}
