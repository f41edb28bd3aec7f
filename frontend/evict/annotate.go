package evict

import (
	"slices"
	"strings"
	"sync"

	"coordd/commands"
	"coordd/commands/core"
	evictstate "coordd/commands/state/evict"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

const maxUsageBytes = 256 << 10 // fits in the margin between a command and a log entry

// Annotate wraps a command for the log with what apply cannot know: CLIENT NO-TOUCH, and
// the usage of the keys that it may ask about. Most commands are returned unchanged. engine is
// nil if the group is not hosted.
func (e *Evictor) Annotate(engine *commands.Engine, db int, noTouch bool, args []string) []string {
	request := commands.Request{NoTouch: noTouch, Command: args}
	if keys, asks := e.askedKeys(engine, db, args); asks {
		request.Usage = e.usage(engine, keys)
	}
	return request.Encode()
}

// askedKeys reports whether a command may ask for key usage, and of which keys.
func (e *Evictor) askedKeys(engine *commands.Engine, db int, args []string) (keys []store.DBKey, asks bool) {
	for db, r := range commands.Requests(db, args) {
		spec, _ := e.cfg.Table.Resolve(r.Inner)
		if spec != nil && (spec.Name == "object|idletime" || spec.Name == "object|freq" || spec.Is(trait.Script) && e.scriptAsks(engine, spec, r.Inner)) {
			asks = true
			for i := range spec.Keys.In(r.Inner) {
				keys = append(keys, store.DBKey{DB: db, Key: r.Inner[i]})
			}
		}
	}
	return keys, asks
}

func isUsageWord(word string) bool {
	return len(word) == len("idletime") && strings.EqualFold(word, "idletime") || len(word) == len("freq") && strings.EqualFold(word, "freq")
}

// scriptCache remembers evictstate.MentionsUsage by script digest.
type scriptCache struct {
	mu   sync.RWMutex // guards asks
	asks map[string]bool
}

func (c *scriptCache) get(sha string) (asks, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	asks, ok = c.asks[sha]
	return asks, ok
}

func (c *scriptCache) put(sha string, asks bool) {
	const maxScripts = 4096
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asks == nil || len(c.asks) >= maxScripts {
		c.asks = map[string]bool{}
	}
	c.asks[strings.Clone(sha)] = asks
}

// scriptAsks reports whether a script's source or arguments mention IDLETIME or FREQ. It
// assumes so of a script that has not reached this node yet.
func (e *Evictor) scriptAsks(engine *commands.Engine, spec *core.Spec, args []string) bool {
	function := strings.HasPrefix(spec.Name, "fcall")
	switch {
	case slices.ContainsFunc(args[2:], isUsageWord):
		return true
	case spec.Name == "eval" || spec.Name == "eval_ro":
		return evictstate.MentionsUsage(args[1])
	}
	if asks, ok := e.scripts.get(args[1]); ok && !function {
		return asks
	}
	var reply resp.Reply
	query := evictstate.AsksUsageQuery(args[1], function)
	if engine != nil {
		engine.Inspect(0, func(tx *store.Tx) { reply = e.cfg.ScriptSource.AsksUsage(tx, query) })
	} else {
		for i := range spec.Keys.In(args) {
			reply = e.cfg.View(args[i], query)
			break
		}
	}
	known := reply.Kind == resp.BoolKind
	asks := !known || reply.Int == 1
	if known && !function { // a function can be replaced
		e.scripts.put(args[1], asks)
	}
	return asks
}

// usage returns commands.Request.Usage for keys.
func (e *Evictor) usage(engine *commands.Engine, keys []store.DBKey) []string {
	const numberBytes = 24
	var listed []store.DBKey
	bytesLeft := maxUsageBytes
	for _, k := range keys {
		if bytesLeft -= len(k.Key) + numberBytes; bytesLeft >= 0 {
			listed = append(listed, k)
		}
	}
	var usage resp.Reply
	query, groups := evictstate.UsageQuery(listed), e.hosted()
	if i := slices.IndexFunc(groups, func(g *group) bool { return g.Engine == engine }); i >= 0 {
		engine.Inspect(groups[i].Log.Now(), func(tx *store.Tx) { usage = evictstate.UsageOf(tx, query) })
	} else if listed != nil {
		usage = e.cfg.View(keys[0].Key, query)
	}
	return evictstate.EncodeUsage(e.settings.Load().algorithm(), usage)
}
