package evict

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Key usage differs between nodes, so a transaction or script that may call OBJECT IDLETIME
// or FREQ carries the proposer's values into the log (commands.Request.Usage). A proposer
// without a replica reads them from the leader:
//
//	coordd.usage-of (db key)...
//	coordd.asks-usage script is-function
const (
	maxUsageBytes = 256 << 10 // fits in the margin between a command and a log entry
)

// Annotate wraps a command for the log with what apply cannot know: CLIENT NO-TOUCH, and
// the usage of the keys that it may ask about. Most commands are returned unchanged. engine is
// nil if the group is not hosted.
func (e *Evictor) Annotate(engine *commands.Engine, db int, noTouch bool, args []string) []string {
	if !e.supported() {
		return args
	}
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

func mentionsUsage(source string) bool {
	return slices.ContainsFunc([]string{"idletime", "IDLETIME", "freq", "FREQ"}, func(word string) bool {
		return strings.Contains(source, word)
	})
}

// scriptCache remembers mentionsUsage by script digest.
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
func (e *Evictor) scriptAsks(engine *commands.Engine, spec *commands.Spec, args []string) bool {
	function := strings.HasPrefix(spec.Name, "fcall")
	switch {
	case slices.ContainsFunc(args[2:], isUsageWord):
		return true
	case spec.Name == "eval" || spec.Name == "eval_ro":
		return mentionsUsage(args[1])
	}
	if asks, ok := e.scripts.get(args[1]); ok && !function {
		return asks
	}
	var reply resp.Reply
	query := []string{logcmd.AsksUsage, args[1], strconv.FormatBool(function)}
	if engine != nil {
		engine.Inspect(0, func(tx *store.Tx) { reply = e.cfg.ScriptSource.asks(tx, query) })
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

// asks replies null for an unknown script.
func (s ScriptSource) asks(tx *store.Tx, args []string) resp.Reply {
	source, known := s(tx, args[1], args[2] == "true")
	if !known {
		return resp.Null
	}
	return resp.Bool(mentionsUsage(source))
}

// usage returns commands.Request.Usage for keys.
func (e *Evictor) usage(engine *commands.Engine, keys []store.DBKey) []string {
	const numberBytes = 24
	query, room := []string{logcmd.UsageOf}, maxUsageBytes
	for _, k := range keys {
		if room -= len(k.Key) + numberBytes; room >= 0 {
			query = append(query, strconv.Itoa(k.DB), k.Key)
		}
	}
	var usage resp.Reply
	groups := e.hosted()
	if i := slices.IndexFunc(groups, func(g *group) bool { return g.Engine == engine }); i >= 0 {
		engine.Inspect(groups[i].Log.Now(), func(tx *store.Tx) { usage = usageOf(tx, query) })
	} else if len(query) > 1 {
		usage = e.cfg.View(keys[0].Key, query)
	}
	fields := []string{e.settings.Load().algorithm(), strconv.Itoa(len(usage.Elems) / commands.UsageFields)}
	for _, field := range usage.Elems {
		fields = append(fields, field.Str)
	}
	return fields
}

// usageOf replies with the fields of coordd.usage.
func usageOf(tx *store.Tx, args []string) resp.Reply {
	var fields []resp.Reply
	for _, k := range parseKeys(args[1:]) {
		u := tx.On(k.DB).Usage(k.Key)
		for _, field := range []string{strconv.Itoa(k.DB), k.Key, strconv.FormatInt(u.Idle, 10), strconv.Itoa(int(u.Freq))} {
			fields = append(fields, resp.Bulk(field))
		}
	}
	return resp.Array(fields...)
}

func runWithUsage(table *commands.Table, tx *store.Tx, args []string) resp.Reply {
	n, err := strconv.Atoi(args[2])
	rest := args[3:]
	if err != nil || n < 0 || n > (len(rest)-1)/commands.UsageFields {
		return resp.Error("ERR malformed key usage in the log")
	}
	assumed := store.AssumedUsage{LFU: args[1] == "lfu", WritesOnly: args[1] == "lrm", Keys: map[store.DBKey]store.Usage{}}
	for f := range slices.Chunk(rest[:n*commands.UsageFields], commands.UsageFields) {
		db, _ := strconv.Atoi(f[0])
		idle, _ := strconv.ParseInt(f[2], 10, 64)
		freq, _ := strconv.Atoi(f[3])
		assumed.Keys[store.DBKey{DB: db, Key: f[1]}] = store.Usage{Idle: idle, Freq: uint8(freq)}
	}
	tx.AssumeUsage(&assumed)
	defer tx.AssumeUsage(nil)
	return table.Run(tx, rest[n*commands.UsageFields:])
}
