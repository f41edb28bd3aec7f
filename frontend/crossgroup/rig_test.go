package crossgroup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	blockstate "coordd/commands/state/block"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

const requestTimeout = 5 * time.Second

var (
	errUnavailable = errors.New("no leader")
	errLost        = errors.New("leader lost")
)

// In a line, @a, @b and @c stand for hash tags of the first, second and third of three groups.
var tags, untags = func() (*strings.Replacer, *strings.Replacer) {
	var to, from []string
	for group, name := range []string{"@a", "@b", "@c"} {
		for i := 0; len(to) == 2*group; i++ {
			if tag := fmt.Sprintf("{%d}", i); ring.New(3).Owner(ring.SlotOf(tag)) == group+1 {
				to, from = append(to, name, tag), append(from, tag, name)
			}
		}
	}
	return strings.NewReplacer(to...), strings.NewReplacer(from...)
}()

var word = regexp.MustCompile(`"[^"]*"|\S+`)

// argsOf splits a line at spaces outside double quotes. Commands that are separated by " ; " make a
// transaction, and "ONCE n" before all of it a ONCE request.
func argsOf(line string) []string {
	line = tags.Replace(line)
	if rest, once := strings.CutPrefix(line, "ONCE "); once {
		seq, rest, _ := strings.Cut(rest, " ")
		r, _ := commands.ParseOnce("default", []string{"session", seq, "0"})
		r.Slot = ring.SlotOf(tags.Replace("@b"))
		return commands.Request{Once: r.Encode(), Command: argsOf(rest)}.Encode()
	}
	var work commands.Transaction
	for command := range strings.SplitSeq(line, " ; ") {
		args := word.FindAllString(command, -1)
		for i := range args {
			args[i] = strings.Trim(args[i], `"`)
		}
		work.Calls = append(work.Calls, commands.Call{Args: args})
	}
	if len(work.Calls) == 1 {
		return work.Calls[0].Args
	}
	return work.Encode(false)
}

func show(r resp.Reply) string {
	switch {
	case crossgroupstate.IsNull(r):
		return "nil"
	case r.Kind == resp.IntKind:
		return strconv.FormatInt(r.Int, 10)
	case r.Kind == resp.DoubleKind:
		return fmt.Sprint(r.Float)
	case r.Str != "":
		return untags.Replace(r.Str)
	}
	var elems []string
	for _, e := range r.Elems {
		elems = append(elems, show(e))
	}
	return "[" + strings.Join(elems, " ") + "]"
}

// rig is a cluster in memory, with a node that never fails.
type rig struct {
	*testing.T
	table   *commands.Table
	cluster *shardtest.Cluster
	*node
	version int

	mu      sync.Mutex // guards effects
	effects []string
}

func inRig(t *testing.T, name string, f func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f(newRig(t, 3))
			time.Sleep(time.Minute) // for proposals that nobody waits for
		})
	})
}

func newRig(t *testing.T, groups int) *rig {
	m := machine.Standalone(groups)
	r := &rig{T: t, version: features.Latest, table: m.Table()}
	r.cluster = shardtest.New(r.table, groups, func(_ int, e *commands.Engine) {
		e.Wake(blockstate.New(m.Table).Wake)
		e.Listen(^core.MissEvents)
	})
	r.cluster.Node(r.noteEffects)
	r.node = r.newNode()
	return r
}

func (r *rig) noteEffects(_ int, e *commands.Effects) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, effect := range e.Emitted {
		switch e := effect.(type) {
		case core.Event:
			r.effects = append(r.effects, untags.Replace(fmt.Sprint(e.Key, " ", e.DB, " ", e.Name)))
		case core.Message:
			r.effects = append(r.effects, untags.Replace(e.Channel+" "+e.Payload))
		case store.ForeignLease:
			r.effects = append(r.effects, "lease "+e.ID)
		}
	}
}

func (r *rig) takeEffects() (effects []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	effects, r.effects = r.effects, nil
	return effects
}

// plain applies a command in the group of its first tag.
func (r *rig) plain(line string) string {
	return show(r.cluster.Do(r.cluster.Map().Owner(ring.SlotOf(tags.Replace(line))), argsOf(line)...))
}

// expect compares the start of the reply to a plain command.
func (r *rig) expect(line, want string) {
	r.Helper()
	if got := r.plain(line); !strings.HasPrefix(got, want) {
		r.Errorf("%s: got %.200s, want %s", line, got, want)
	}
}

// dump returns all keys with their values, and fails if any is held.
func (r *rig) dump() string {
	var all []string
	for group := range r.cluster.Map().Groups {
		r.cluster.Do(group, "DBSIZE") // expires what is due
		r.cluster.Engine(group).Inspect(0, func(tx *store.Tx) {
			if tx.Holds().Any() {
				r.Errorf("group %d holds keys", group)
			}
			for db := range 2 {
				tx.On(db).Each(func(key string, _ store.Type) bool {
					value := r.table.Run(tx.On(db), []string{"DUMP", key}).Str
					deadline, _ := tx.On(db).Deadline(key)
					all = append(all, untags.Replace(fmt.Sprintf("%d %s %q %d", db, key, value, max(0, deadline-tx.Now()))))
					return true
				})
			}
		})
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

// expectNoRecords fails if any group keeps more than its epoch.
func (r *rig) expectNoRecords() {
	r.Helper()
	for group := range r.cluster.Map().Groups {
		r.cluster.Engine(group).Inspect(0, func(tx *store.Tx) {
			tx.On(store.Transactions).Each(func(key string, _ store.Type) bool {
				if key != "epoch" && key != "flushes" {
					r.Errorf("group %d still has %q", group, key)
				}
				return true
			})
		})
	}
}

// restart replaces every group's state by its snapshot.
func (r *rig) restart() {
	for group := range r.cluster.Map().Groups {
		var snapshot bytes.Buffer
		e := r.cluster.Engine(group)
		if _, err := e.Freeze().WriteTo(&snapshot); err != nil {
			r.Fatal(err)
		}
		if err := e.Restore(&snapshot); err != nil {
			r.Fatal(err)
		}
	}
}

// node is a coordinator whose proposals a test can intercept.
type node struct {
	*Coordinator
	*shardtest.Node
	rig        *rig
	beforeView func(group int) // of a group without a replica
	leaderTrip time.Duration   // of a read with shard.AtLeader

	mu        sync.Mutex // guards all below
	intercept func(step string, group int, apply func() ([][]byte, error)) ([][]byte, error)
	logged    int // bytes
	down      core.GroupSet
}

// newNode returns a node that hosts the first two groups.
func (r *rig) newNode() *node {
	n := &node{rig: r}
	n.Coordinator = New(Config{
		Cluster: n, Table: func() *commands.Table { return r.table }, Budget: func() int { return core.MaxBudget }, MaxStep: 60 << 20,
		FeatureVersion: func() int { return r.version }, Log: slog.New(slog.DiscardHandler),
		RequestTimeout: requestTimeout, Unavailable: errUnavailable, Leads: func(int) bool { return true },
		HasLeader: func(group int) bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			return !n.down.Has(group)
		},
	})
	n.Node = r.cluster.Node(func(_ int, e *commands.Effects) { n.Effects(e) }, 0, 1)
	return n
}

func (n *node) on(intercept func(step string, group int, apply func() ([][]byte, error)) ([][]byte, error)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.intercept = intercept
}

// pauseAt delays the node's next step of a name until resume is called.
func (n *node) pauseAt(name string) (resume func()) {
	resumed, first := make(chan struct{}), make(chan struct{}, 1)
	first <- struct{}{}
	n.on(func(step string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
		if step == name {
			select {
			case <-first:
				<-resumed
			default:
			}
		}
		return apply()
	})
	return func() { close(resumed) }
}

func (n *node) Group(index int) shard.Group { return interceptedGroup{n.Node.Group(index), n, index} }

type interceptedGroup struct {
	shard.Group
	node  *node
	index int
}

var stepName = regexp.MustCompile(`coordd\.txn-[a-z]+`)

func (g interceptedGroup) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	g.node.mu.Lock()
	intercept := g.node.intercept
	g.node.logged += len(cmds[0])
	g.node.mu.Unlock()
	apply := func() ([][]byte, error) { return g.Group.Propose(ctx, cmds) }
	if intercept == nil {
		return apply()
	}
	found := string(stepName.Find(cmds[0]))
	for _, name := range []string{logcmd.TxnHold, logcmd.TxnReserve, logcmd.TxnDecide, logcmd.TxnFinish, logcmd.TxnRecord, logcmd.TxnDrop, logcmd.TxnRenew, logcmd.TxnResolve, logcmd.TxnExpire} {
		if strings.HasPrefix(found, name) { // the length of an argument may be a letter
			return intercept(name, g.index, apply)
		}
	}
	return apply()
}

func (g interceptedGroup) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	g.node.rig.checkVersionOf(cmds[0])
	if g.node.beforeView != nil && bytes.Contains(cmds[0], []byte(commands.ViewName)) {
		g.node.beforeView(g.index)
	}
	if shard.IsAtLeader(ctx) {
		time.Sleep(g.node.leaderTrip)
	}
	return g.Group.View(ctx, cmds)
}

// checkVersionOf fails for a read that an older leader would not know. An engine serves it at any feature version.
func (r *rig) checkVersionOf(read []byte) {
	for _, spec := range r.table.Internal() {
		if spec.FeatureVersion() > r.version && bytes.Contains(read, []byte(spec.Name)) {
			r.Errorf("%s was sent at feature version %d", spec.Name, r.version)
		}
	}
}

func (g interceptedGroup) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return testnode.Answered(g.Propose(ctx, cmds))
}

func (n *node) runArgs(args []string, preferred ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	result, err := n.Run(ctx, Request{Call: commands.Call{Args: args}, Events: true, Preferred: preferred, SkipNull: len(preferred) > 0})
	if err != nil {
		return "error: " + err.Error()
	}
	return show(result.Reply)
}

func (n *node) run(line string) string {
	if strings.Contains(line, " | ") {
		return n.pipeline(line)
	}
	line, preferred, _ := strings.Cut(line, " UNLESS ")
	return n.runArgs(argsOf(line), strings.Fields(tags.Replace(preferred))...)
}

// check compares the start of the reply to a transaction.
func (n *node) check(line, want string) {
	n.rig.Helper()
	if got := n.run(line); !strings.HasPrefix(got, want) {
		n.rig.Errorf("%.200s: got %.200s, want %s", line, got, want)
	}
}

// start runs a transaction until it waits, and returns a function that waits for its reply.
func (n *node) start(line string) (reply func() string) {
	done := make(chan string, 1)
	go func() { done <- n.run(line) }()
	synctest.Wait()
	return func() string { return <-done }
}

// recoverFor makes the node the leader of all groups for a while.
func (n *node) recoverFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	n.Host(2, true)
	n.Recover(ctx)
	n.Host(2, false)
}
