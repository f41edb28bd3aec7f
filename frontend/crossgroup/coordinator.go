package crossgroup

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
)

// Config connects a Coordinator to its node. Groups are indexed from 0.
type Config struct {
	Cluster shard.Cluster
	Table   func() *commands.Table
	// HasLeader reports whether a group has a leader, and Leads whether that is this node.
	HasLeader, Leads func(group int) bool
	// Budget returns the memory that one request may use, in bytes.
	Budget func() int
	// FeatureVersion returns the version that every node supports.
	FeatureVersion func() int
	// MaxStep is the size in bytes of the largest command that a log takes.
	MaxStep        int
	RequestTimeout time.Duration
	// Unavailable is the error by which a group reports that nothing was changed.
	Unavailable error
	// Evaluated, if set, receives the effects of a script that has run on this node, with ScriptOrigin
	// as its commands.Request.Origin.
	Evaluated    func(*commands.Effects)
	ScriptOrigin string
	Log          *slog.Logger
}

// Errors after which nothing was changed.
var (
	// ErrHeld means that keys stayed held until the request timed out.
	ErrHeld = errors.New("CLUSTERDOWN a transaction across Raft groups held a key for the whole request timeout; nothing was changed")
	// ErrBusy is the result of Request.NoWait.
	ErrBusy = errors.New("crossgroup: the keys are not free")
)

// copyMemory bounds the bytes of the copies that a node's transactions have at once.
const copyMemory = 8 * MaxCopyBytes

// Coordinator runs the transactions of one node's clients, and recovers those of other nodes in the
// groups that it leads. It is safe for concurrent use.
type Coordinator struct {
	cfg    Config
	prefix uint64 // of its IDs
	lastID atomic.Uint64
	epochs [ring.MaxGroups]atomic.Uint64 // as last seen
	raised [ring.MaxGroups]shard.GroupVersion

	copyMemory *semaphore.Weighted
	running    *semaphore.Weighted // evaluations, each of which may use a script's memory
	exploring  *semaphore.Weighted // those that may also wait; see explorer
	manyNames  *semaphore.Weighted // admits one evaluation with more than fewNames

	batches, evaluations combiner
	wide                 wideScripts

	mu       sync.Mutex               // guards all below
	turns    map[string]wait.Signal   // of the attempts in progress, by ID
	finished [ring.MaxGroups][]string // IDs to drop with the next proposal

	committed, aborted, recovered atomic.Uint64
}

// New returns a Coordinator. Recovery begins with Recover.
func New(cfg Config) *Coordinator {
	c := &Coordinator{
		cfg: cfg, prefix: rand.Uint64(), turns: map[string]wait.Signal{},
		copyMemory: semaphore.NewWeighted(copyMemory), running: semaphore.NewWeighted(int64(max(2, runtime.GOMAXPROCS(0)))),
		exploring: semaphore.NewWeighted(maxExplorers), manyNames: semaphore.NewWeighted(1),
	}
	everyBatch := []string{""}
	c.batches = combiner{run: c.runBatches, names: func(*member) []string { return everyBatch }, maxCommands: maxBatchCommands, maxWait: maxBatchWait}
	c.evaluations = combiner{run: c.evaluateAll, names: func(m *member) []string { return m.keys }, maxCommands: maxSharedCommands}
	c.batches.running, c.evaluations.running = map[string]*followers{}, map[string]*followers{}
	return c
}

// Stats counts what a node has done since it started.
type Stats struct {
	Committed uint64 // transactions of its clients, including reads
	Aborted   uint64 // attempts that gave up their holds; most are repeated
	Recovered uint64 // records that it has completed or dropped for another coordinator
}

// Stats returns the counters.
func (c *Coordinator) Stats() Stats {
	return Stats{c.committed.Load(), c.aborted.Load(), c.recovered.Load()}
}

// Effects takes the effects of every group.
func (c *Coordinator) Effects(e *commands.Effects) {
	for _, effect := range e.Emitted {
		if t, ok := effect.(*crossgroupstate.Turn); ok {
			c.mu.Lock()
			for _, id := range t.IDs {
				c.turns[id].Notify() // nil if it is another node's
			}
			c.mu.Unlock()
		}
	}
}

func (c *Coordinator) newID() string {
	return string(binary.AppendUvarint(binary.BigEndian.AppendUint64(nil, c.prefix), c.lastID.Add(1)))
}

// send proposes a step and returns its reply. It is a batch, so that it has a budget and takes
// turns with other clients' work.
func (c *Coordinator) send(ctx context.Context, group int, args []string) (resp.Reply, error) {
	for header := (core.BatchHeader{Budget: c.cfg.Budget()}); ; header.Deferrals++ {
		cmds := [][]byte{core.EncodeCommand(header.Append(nil), 0, args)}
		if len(cmds[0]) > c.cfg.MaxStep {
			return resp.Reply{}, errTooLong
		}
		if ids := c.takeFinished(group); ids != nil {
			cmds = append(cmds, dropCommand(ids...))
		}
		replies, err := c.cfg.Cluster.Group(group).Propose(ctx, cmds)
		if err != nil {
			return resp.Reply{}, err
		}
		if _, ran := core.CutBatchReplies(nil, replies[0]); len(ran) > 0 {
			reply, _, err := resp.ParseDeep(ran[0])
			return reply, err
		}
	}
}

// post proposes a command that recovery makes up for if it is lost. It returns once later proposals
// of this node would follow it.
func (c *Coordinator) post(group int, cmd []byte, options submit.Options) {
	submit.Post(context.Background(), c.cfg.Cluster.Group(group), c.cfg.RequestTimeout, [][]byte{cmd}, options)
}

func dropCommand(ids ...string) []byte {
	return core.EncodeCommand(nil, 0, crossgroupstate.Drop(ids...))
}

// forget drops the records of a completed transaction soon, without an entry of their own.
func (c *Coordinator) forget(id string, groups core.GroupSet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for group := range members(groups) {
		c.finished[group] = append(c.finished[group], id)
	}
}

func (c *Coordinator) takeFinished(group int) (ids []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ids, c.finished[group] = c.finished[group], nil
	return ids
}

// members yields the groups of a set in ascending order.
func members(set core.GroupSet) func(yield func(int) bool) {
	return func(yield func(int) bool) {
		for rest := set; rest != 0 && yield(bits.TrailingZeros64(uint64(rest))); rest &= rest - 1 {
		}
	}
}

// inParallel calls f for all items, and returns their results in order.
func inParallel[T any](items []T, f func(T) (resp.Reply, error)) ([]resp.Reply, []error) {
	results, errs := make([]resp.Reply, len(items)), make([]error, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		if i == len(items)-1 {
			results[i], errs[i] = f(item)
		} else {
			calls.Go(func() { results[i], errs[i] = f(item) })
		}
	}
	calls.Wait()
	return results, errs
}
