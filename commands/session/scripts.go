package session

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/resp"
)

// SCRIPT LOAD succeeds without the groups that are down. Such a group gets the script when it
// is first needed: before a node sends EVALSHA it checks that the group has the script, and if
// not, copies it from another. Checking first, rather than after NOSCRIPT, keeps the order of
// pipelines and works in transactions.

const (
	// scriptWait is how long the remaining groups get once one has answered. It is also how
	// long a check holds: a group can only lose a script to SCRIPT FLUSH, and a later SCRIPT
	// LOAD that misses the group does not return before the check has expired.
	scriptWait = time.Second

	digestLength    = 40
	maxScriptChecks = 4096
)

// needsAnyGroup reports whether a command goes to all groups but can do without some. It gets
// a run of its own, so that no other command is given up with it.
func needsAnyGroup(spec *commands.Spec) bool {
	return spec != nil && (spec.Name == "script|load" || spec.Name == "script|exists")
}

// scriptChecks remembers which scripts were recently seen in which groups.
type scriptChecks struct {
	mu   sync.Mutex // guards seen
	seen map[groupScript]time.Time
}

type groupScript struct {
	group  int
	digest string
}

func (c *scriptChecks) holds(group int, digest string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.seen[groupScript{group, digest}]) < scriptWait
}

func (c *scriptChecks) add(group int, digest string, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil || len(c.seen) >= maxScriptChecks {
		c.seen = map[groupScript]time.Time{}
	}
	c.seen[groupScript{group, strings.Clone(digest)}] = at
}

// provideScripts gives a group the scripts that its share runs by digest and other groups have.
func (s *Session) provideScripts(g shard.Group, sh *share, calls []call) error {
	if s.layout.sole || sh.scripts == 0 {
		return nil
	}
	var digests []string
	for _, c := range calls {
		digests = appendDigests(digests, s.cfg.Table, c.spec, c.args)
	}
	if len(digests) == 0 {
		return nil
	}
	e := g.Engine()
	readsReplica := e != nil && sh.confirmed
	if readsReplica {
		spec := s.cfg.Table.Lookup(commands.ScriptKnownName)
		digests = slices.DeleteFunc(digests, func(d string) bool { return e.View(sh.now, 0, 0, spec, []string{spec.Name, d}).Int == 1 })
	} else {
		digests = slices.DeleteFunc(digests, func(d string) bool { return s.h.scripts.holds(sh.group, d) })
	}
	if len(digests) == 0 {
		return nil
	}
	slices.Sort(digests)
	ctx, missing, err := s.contextOf(sh), slices.Compact(digests), error(nil)
	if !readsReplica {
		missing, err = s.h.scripts.missing(ctx, g, sh.group, missing)
	}
	if err == nil && len(missing) > 0 {
		err = s.loadScripts(ctx, sh.group, findScripts(ctx, s.cfg.Cluster, s.layout.active&^(1<<sh.group), missing))
	}
	if err != nil { // nothing of the share itself has been proposed
		return s.cfg.Unavailable
	}
	return nil
}

// appendDigests appends the digests of the scripts that a call runs with EVALSHA.
func appendDigests(digests []string, table *commands.Table, spec *commands.Spec, args []string) []string {
	var inner []commands.Call
	switch spec.Name {
	case "evalsha", "evalsha_ro":
		if len(args[1]) == digestLength {
			return append(digests, args[1])
		}
	case "fence":
		fenced := commands.Fenced(spec, args)
		if spec, _ := table.Resolve(fenced); spec != nil && spec.Name != "fence" {
			return appendDigests(digests, table, spec, fenced)
		}
	case commands.AsName, commands.AsViewName:
		inner = []commands.Call{{Args: args[commands.AsHead:]}}
	case commands.ExecName, commands.ViewName:
		inner = commands.TransactionCalls(args)
	}
	for _, c := range inner {
		if spec := table.Lookup(c.Args[0]); spec != nil {
			digests = appendDigests(digests, table, spec, c.Args)
		}
	}
	return digests
}

// missing returns the digests that a group does not know, and remembers the others.
func (c *scriptChecks) missing(ctx context.Context, g shard.Group, group int, digests []string) (missing []string, err error) {
	began := time.Now()
	known, err := viewEach(ctx, g, commands.ScriptKnownName, digests)
	for i, reply := range known {
		if reply.IsError() || reply.Int == 1 { // a leader of release 0.2.0 cannot tell
			c.add(group, digests[i], began)
		} else {
			missing = append(missing, digests[i])
		}
	}
	return missing, err
}

// findScripts returns the sources of those digests that one of groups has from SCRIPT LOAD.
func findScripts(ctx context.Context, cluster shard.Cluster, groups commands.GroupSet, digests []string) (sources []string) {
	ctx, cancel := context.WithTimeout(ctx, scriptWait)
	defer cancel()
	answers, asked := make(chan []resp.Reply, cluster.Map().Groups), 0
	for ; groups != 0; groups &= groups - 1 {
		g := cluster.Group(lowest(groups))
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
		cmds[i] = commands.EncodeCommand(nil, 0, []string{name, digest})
	}
	return g.View(ctx, cmds)
}

// loadScripts runs SCRIPT LOAD in one group, and waits for the local replica to apply it.
func (s *Session) loadScripts(ctx context.Context, group int, sources []string) error {
	if len(sources) == 0 {
		return nil
	}
	calls := make([]call, len(sources))
	for i, source := range sources {
		spec, args := s.cfg.Table.Lookup("script|load"), []string{"SCRIPT", "LOAD", source}
		if !s.isV1(group) {
			spec, args = s.onSlots(s.layout.texts[group], spec, args)
		}
		calls[i] = call{spec: spec, args: args}
	}
	g := s.cfg.Cluster.Group(group)
	_, err := g.Propose(ctx, encode(0, calls))
	if err == nil {
		_, err = g.ReadIndex(ctx)
	}
	return err
}
