package crossgroup

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// Pipeline is commands of one connection that must take effect in order, each as if it were sent alone.
// No command may have watched keys, or cover the whole keyspace.
type Pipeline struct {
	Commands []Command
	// Evaluate runs them on copies, which scripts need. Without it, each must use only the keys that it
	// names, and those must be in its group.
	Evaluate bool
	// Events and Messages are those of Request.
	Events   bool
	Messages func() *shard.MessageSteps
}

// Command is a command or commands.Transaction as a log would take it, with its wrappers.
type Command struct {
	commands.Call
	// Group has its first key. That of the first command also has the pipeline's scripts.
	Group int
	// Spans says that it needs other groups too.
	Spans bool
}

// RunPipeline runs the first commands of a pipeline, possibly none, in a transaction that it may share
// with other pipelines. The reply is an array of their replies. After an error, it has an element for
// each command that may have run. It leaves half of the request timeout to an attempt at the first command alone.
func (c *Coordinator) RunPipeline(ctx context.Context, p Pipeline) (Result, error) {
	if n := slices.IndexFunc(p.Commands, func(cmd Command) bool { return !c.cfg.HasLeader(cmd.Group) }); n == 0 {
		return Result{Reply: resp.Array()}, nil
	} else if n > 0 {
		p.Commands = p.Commands[:n]
	}
	m, shared := c.newMember(ctx, p, time.Now(), c.cfg.RequestTimeout/2), &c.batches
	if p.Evaluate {
		shared = &c.evaluations
	}
	shared.do(m)
	if len(m.replies) == 0 {
		m.err = nil
	}
	return Result{resp.Array(m.replies...), m.groups}, m.err
}

// member is a Pipeline in a shared transaction, to which it belongs until done is closed.
type member struct {
	Pipeline
	ctx             context.Context
	since, deadline time.Time
	calls           []memberCall // by command
	keys            []string     // of all calls
	bytes           int

	// For combiner.claim.
	followers *followers // of the transaction that it is the first member of
	yielded   bool
	reached   []store.Need // by its only command, before it yielded

	groups  core.GroupSet
	replies []resp.Reply
	err     error // without replies, nothing was changed
	done    chan struct{}
}

// memberCall is what a Command needs.
type memberCall struct {
	once  string    // commands.Request.Once
	inner []command // those of a transaction, or the command itself
}

func (c *Coordinator) newMember(ctx context.Context, of Pipeline, since time.Time, timeout time.Duration) *member {
	n, table := len(of.Commands), c.cfg.Table()
	m := &member{Pipeline: of, ctx: ctx, since: since, deadline: since.Add(timeout), calls: make([]memberCall, n), keys: make([]string, 0, n), done: make(chan struct{})}
	parsed := make([]command, 0, n)
	for i, cmd := range of.Commands {
		r, from := commands.DecodeRequest(cmd.Args), len(parsed)
		calls := []commands.Call{cmd.Call}
		if name := r.Command[0]; name == commands.ExecName || name == commands.ViewName {
			calls = commands.TransactionCalls(r.Command)
		}
		for _, call := range calls {
			inner := parse(table, call)
			for _, at := range inner.keys {
				m.keys = append(m.keys, inner.args[at])
			}
			parsed = append(parsed, inner)
		}
		m.calls[i], m.groups, m.bytes = memberCall{r.Once, parsed[from:]}, m.groups|1<<cmd.Group, m.bytes+sizeOf(cmd.Args)
	}
	return m
}

func (m *member) expired() bool { return m.ctx.Err() != nil || !time.Now().Before(m.deadline) }

func (m *member) end(replies []resp.Reply, err error) {
	m.replies, m.err = replies, err
	close(m.done)
}

// share returns a transaction for members. It ends with the first of them, but has some time even if that one has
// waited for long: otherwise none would ever commit in an overload.
func (c *Coordinator) share(all []*member) (*transaction, context.Context, context.CancelFunc) {
	t := c.newTransaction(all[0].since)
	t.shared, t.Home = true, all[0].Commands[0].Group
	ctx, cancel := context.WithTimeout(context.Background(), max(time.Until(all[0].deadline), min(maxLocalWait, c.cfg.RequestTimeout/4)))
	return t, ctx, cancel
}

// evaluateAll is the function of a combiner. Only the first member can fail, so one client's error never becomes another's.
func (c *Coordinator) evaluateAll(all []*member) (again []*member) {
	t, ctx, cancel := c.share(all)
	defer cancel()
	e := &evaluator{transaction: t, optional: !slices.ContainsFunc(all[0].Commands, func(c Command) bool { return c.Spans })}
	for _, m := range all {
		for i, call := range m.calls {
			command := Command{m.Commands[i].Call, m.Commands[0].Group, m.Commands[i].Spans}
			e.commands = append(e.commands, &evaluatedCommand{Command: command, inner: call.inner, of: m, once: call.once})
		}
	}
	if common := commonKeys(all); len(common) == 1 { // other nodes probably want it too
		t.busy = 1 << c.cfg.Cluster.Map().Owner(ring.SlotOf(common[0]))
	}
	refusal, err := e.run(ctx)
	if err == errYielded {
		if len(all) == 1 && len(all[0].calls) == 1 {
			all[0].reached = slices.DeleteFunc(e.needs, func(n store.Need) bool { return !hasSlot(n) })
		}
		return all
	}
	if refusal.IsError() { // only a transaction can have such a command, and it runs alone
		err = ErrBusy
	}
	ran := e.commands[:e.ran]
	if c.changedNothing(err) {
		ran = nil
	}
	for i, m := range all {
		var replies []resp.Reply
		for ; len(ran) > 0 && ran[0].of == m; ran = ran[1:] {
			replies = append(replies, ran[0].reply)
		}
		if len(replies) == 0 && i > 0 {
			again = append(again, m)
			continue
		}
		m.groups = t.groups
		m.end(replies, err)
	}
	return again
}

// commonKeys returns the keys that the first and the last of several members both name, if the first has few.
func commonKeys(all []*member) []string {
	const fewKeys = 16
	if len(all) < 2 || len(all[0].keys) > fewKeys {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all[0].keys), func(key string) bool { return !slices.Contains(all[len(all)-1].keys, key) })
}

func sizeOf(args []string) (bytes int) {
	for _, arg := range args {
		bytes += len(arg)
	}
	return bytes
}
