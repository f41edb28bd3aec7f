package crossgroup

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/resp"
	"coordd/store"
)

// PipelineFeatureVersion is the feature version that RunPipeline requires.
const PipelineFeatureVersion = store.FeatureV4

// Pipeline is commands of one connection that must take effect in order, each as if it were sent alone.
// No command may have watched keys, or cover the whole keyspace.
type Pipeline struct {
	Commands []Command
	// Evaluate runs them on copies, which scripts need. Without it, each must use only the keys that it
	// names, and those must be in its group.
	Evaluate bool
	// ClosedLoop, Events and Messages are those of Request.
	ClosedLoop bool
	Events     bool
	Messages   func() *shard.MessageSteps
}

// Command is a command or commands.Transaction as a log would take it, with its wrappers.
type Command struct {
	commands.Call
	// Group has its first key. That of the first command also has the pipeline's scripts.
	Group int
	// Spans says that it needs other groups too.
	Spans bool
}

func (p *Pipeline) spans() bool {
	return slices.ContainsFunc(p.Commands, func(c Command) bool { return c.Spans })
}

// maxOptionalSequences limits a node's sequences of commands that could each run in one group. They save round
// trips, but cost more CPU time than log entries that many clients share. Nor do they wait for keys.
const maxOptionalSequences = 2

// RunPipeline runs the first commands of a pipeline, possibly none, in a transaction that it may share
// with other pipelines. The reply is an array of their replies. After an error, it has an element for
// each command that may have run.
func (c *Coordinator) RunPipeline(ctx context.Context, p Pipeline) (Result, error) {
	run := c.newPipeline(ctx, p)
	switch {
	case !p.Evaluate:
		c.batches.do(run)
	case p.spans():
		c.sequences.do(run)
	case c.optional.TryAcquire(1):
		defer c.optional.Release(1)
		c.runSequence([]*pipeline{run})
	}
	return Result{resp.Array(run.replies...), run.groups}, run.err
}

// pipeline is a Pipeline in progress. It belongs to its batch until done is closed.
type pipeline struct {
	Pipeline
	ctx   context.Context
	since time.Time
	calls []pipelineCall // by command
	keys  []string       // of all calls
	bytes int
	alone func() // if set, runs it when it has a batch to itself

	retries int
	groups  commands.GroupSet
	replies []resp.Reply
	err     error
	done    chan struct{}
}

// pipelineCall is what a Command needs.
type pipelineCall struct {
	once  string    // commands.Request.Once
	inner []command // those of a transaction, or the command itself
}

func (c *Coordinator) newPipeline(ctx context.Context, of Pipeline) *pipeline {
	n, table := len(of.Commands), c.cfg.Table()
	p := &pipeline{Pipeline: of, ctx: ctx, since: time.Now(), calls: make([]pipelineCall, n), keys: make([]string, 0, n), done: make(chan struct{})}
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
				p.keys = append(p.keys, inner.args[at])
			}
			parsed = append(parsed, inner)
		}
		p.calls[i], p.groups, p.bytes = pipelineCall{r.Once, parsed[from:]}, p.groups|1<<cmd.Group, p.bytes+sizeOf(cmd.Args)
	}
	return p
}

func (p *pipeline) end(replies []resp.Reply, err error) {
	p.replies, p.err = replies, err
	close(p.done)
}

func sizeOf(args []string) (bytes int) {
	for _, arg := range args {
		bytes += len(arg)
	}
	return bytes
}
