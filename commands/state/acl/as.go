package acl

import (
	"strings"
	"sync"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Commands returns logcmd.As and logcmd.AsView, which commands.As encodes. A view cannot emit effects,
// so viewEffects gets the denials of the scripts that run in one. It may be nil.
func Commands(table func() *commands.Table, viewEffects commands.Outlet) core.Group {
	cache := &authorizerCache{index: sync.OnceValue(func() *CommandIndex { return NewCommandIndex(table()) })}
	runAs := func(report func(*store.Tx, Denial)) func(*store.Tx, []string) resp.Reply {
		return func(tx *store.Tx, args []string) resp.Reply {
			user, rules, origin, client := args[1], args[2], args[3], args[4]
			c := caller{Authorizer: cache.get(user, rules), origin: origin, client: client, report: report}
			return table().RunAs(tx, c, args[commands.AsHead:])
		}
	}
	inApply := func(tx *store.Tx, d Denial) { tx.Emit(d) }
	inView := func(_ *store.Tx, d Denial) {
		if viewEffects != nil {
			viewEffects(&commands.Effects{Emitted: []any{d}})
		}
	}
	const write, read = core.Write | core.Internal, core.Read | core.Internal
	return core.Group{Name: "server", Specs: []core.Spec{
		{Name: logcmd.As, Arity: -commands.AsHead - 1, Flags: write, Since: "coordd", Summary: "Runs a command under a user's ACL rules.", Data: runAs(inApply)},
		{Name: logcmd.AsView, Arity: -commands.AsHead - 1, Flags: read, Since: "coordd", Summary: "Runs a read under a user's ACL rules.", Data: runAs(inView)},
	}}
}

// caller is the user and the connection on whose behalf a script runs.
type caller struct {
	*Authorizer
	origin, client string
	report         func(*store.Tx, Denial)
}

var _ commands.Caller = caller{}

// Refused implements commands.Caller.
func (c caller) Refused(tx *store.Tx, why core.Denial) {
	c.report(tx, Denial{
		Origin: strings.Clone(c.origin), Client: strings.Clone(c.client),
		Reason: LogReason(why.Reason), Object: strings.Clone(why.Object), User: c.name,
	})
}

// authorizerCache keeps parsed rules, because parsing takes longer than most scripts.
type authorizerCache struct {
	index func() *CommandIndex

	mu      sync.Mutex // guards entries; views and the groups of a node run concurrently
	entries map[cacheKey]*Authorizer
}

type cacheKey struct{ user, rules string }

// maxCached bounds the cache, which is emptied when it is full.
const maxCached = 256

func (c *authorizerCache) get(user, rules string) *Authorizer {
	index := c.index()
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.entries[cacheKey{user, rules}]; a != nil {
		return a
	}
	if c.entries == nil || len(c.entries) >= maxCached {
		c.entries = map[cacheKey]*Authorizer{}
	}
	user, rules = strings.Clone(user), strings.Clone(rules)
	a := &Authorizer{table: index.table, name: user, rules: rules, selectors: Parse(index, user, rules).selectors}
	c.entries[cacheKey{user, rules}] = a
	return a
}
