// Package scripts copies a script to a group that missed its SCRIPT LOAD.
//
// SCRIPT LOAD succeeds without the groups that are down. So before a node sends EVALSHA, it checks
// that the group has the script, and if not, copies it from another. Checking first, rather than
// after NOSCRIPT, keeps the order of pipelines and works in transactions.
package scripts

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/shard"
	"coordd/resp"
)

const (
	// Wait is how long the remaining groups get once one has answered. It is also how long a
	// check holds: a group can only lose a script to SCRIPT FLUSH, and a later SCRIPT LOAD that
	// misses the group does not return before the check has expired.
	Wait = time.Second

	digestLength = 40
	maxChecks    = 4096
)

// AppendDigests appends the digests of the scripts that a command or transaction runs with EVALSHA.
func AppendDigests(digests []string, table *commands.Table, args []string) []string {
	for _, r := range commands.Requests(0, args) {
		if spec, _ := table.Resolve(r.Inner); spec != nil && spec.Is(trait.ByDigest) && len(r.Inner[1]) == digestLength {
			digests = append(digests, r.Inner[1])
		}
	}
	return digests
}

// Copier remembers which scripts a node has recently seen in which groups. It is safe for
// concurrent use.
type Copier struct {
	mu   sync.Mutex // guards seen
	seen map[groupScript]time.Time
}

type groupScript struct {
	group  int
	digest string
}

// Provide gives a group those of the scripts that it lacks and other groups have. known, if not
// nil, looks a script up in an up-to-date local replica. Provide modifies digests.
func (c *Copier) Provide(ctx context.Context, r *routing.Router, group int, digests []string, known func(digest string) bool) (err error) {
	local := known != nil
	if !local {
		known = func(digest string) bool { return c.holds(group, digest) }
	}
	digests = slices.DeleteFunc(digests, known)
	slices.Sort(digests)
	if digests = slices.Compact(digests); len(digests) > 0 && !local {
		digests, err = c.missing(ctx, r.Cluster.Group(group), group, digests)
	}
	if err != nil || len(digests) == 0 {
		return err
	}
	return load(ctx, r, group, find(ctx, r.Cluster, r.Active&^(1<<group), digests))
}

// Checked reports whether a recent Provide has found all the scripts in a group. It modifies digests.
func (c *Copier) Checked(group int, digests []string) bool {
	return !slices.ContainsFunc(slices.Compact(digests), func(digest string) bool { return !c.holds(group, digest) })
}

func (c *Copier) holds(group int, digest string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.seen[groupScript{group, digest}]) < Wait
}

// missing returns the digests that a group does not know, and remembers the others.
func (c *Copier) missing(ctx context.Context, g shard.Group, group int, digests []string) (missing []string, err error) {
	began := time.Now()
	known, err := viewEach(ctx, g, commands.ScriptKnownName, digests)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil || len(c.seen) >= maxChecks {
		c.seen = map[groupScript]time.Time{}
	}
	for i, reply := range known {
		if reply.IsError() || reply.Int == 1 {
			c.seen[groupScript{group, strings.Clone(digests[i])}] = began
		} else {
			missing = append(missing, digests[i])
		}
	}
	return missing, err
}

// find returns the sources of those digests that one of groups has.
func find(ctx context.Context, cluster shard.Cluster, groups core.GroupSet, digests []string) (sources []string) {
	ctx, cancel := context.WithTimeout(ctx, Wait)
	defer cancel()
	answers, asked := make(chan []resp.Reply, cluster.Map().Groups), 0
	for ; groups != 0; groups &= groups - 1 {
		g := cluster.Group(routing.Lowest(groups))
		asked++
		go func() { // ends with ctx
			replies, _ := viewEach(ctx, g, commands.ScriptSourceName, digests) // a group that is down has none
			answers <- replies
		}()
	}
	for found := make([]bool, len(digests)); asked > 0 && len(sources) < len(digests); asked-- {
		for i, reply := range <-answers {
			if !found[i] && reply.Kind == resp.BulkKind {
				found[i], sources = true, append(sources, reply.Str)
			}
		}
	}
	return sources
}

func viewEach(ctx context.Context, g shard.Group, name string, digests []string) ([]resp.Reply, error) {
	cmds := make([][]byte, len(digests))
	for i, digest := range digests {
		cmds[i] = core.EncodeCommand(nil, 0, []string{name, digest})
	}
	return g.View(ctx, cmds)
}

// load runs SCRIPT LOAD in one group, and waits for the local replica to apply it.
func load(ctx context.Context, r *routing.Router, group int, sources []string) error {
	if len(sources) == 0 {
		return nil
	}
	cmds := make([][]byte, len(sources))
	for i, source := range sources {
		request := commands.Request{Command: []string{"SCRIPT", "LOAD", source}, Slots: r.Texts[group]}
		cmds[i] = core.EncodeCommand(nil, 0, request.Encode())
	}
	g := r.Cluster.Group(group)
	_, err := g.Propose(ctx, cmds)
	if err == nil {
		_, err = g.ReadIndex(ctx)
	}
	return err
}
