package script

import (
	"cmp"
	"container/list"
	"strings"
	"sync"

	"coordd/commands/core"
	"coordd/commands/script/lua"
	"coordd/internal/budget"
	"coordd/resp"
	"coordd/store"
)

// The prices of a compiled script. They are part of feature version 5.
const (
	scriptBytes = 512
	partBytes   = 208 // see lua.Program.Size
	partSteps   = 150
	nameBytes   = 56 // of a variable in a list, which is no part
)

const (
	// maxCacheBytes bounds the cache if the request budget is larger.
	maxCacheBytes = 64 << 20
	// longText is the length from which a node compiles one text at a time.
	longText = 16 << 10
)

var errProgramMemory = resp.Error("OOM compiling the script needs more memory than 'request-max-memory' allows; nothing was changed")

// script is a compiled text.
type script struct {
	program *lua.Program
	flags   flags
	bytes   int
}

// source is the text of a script or a library.
type source struct {
	key     string // in the cache
	text    string
	library bool
}

// compile returns the program of a text, or nil and an error. The result and the charges do not depend on
// the cache: a program that fits in the request budget is cached and free, and a larger one is neither.
func (h *host) compile(tx *store.Tx, src source) (*script, resp.Reply) {
	allowed := cmp.Or(tx.Cost().Budget, core.MaxBudget)
	maxSize := maxSizeAt(tx)
	if s := h.compiled.get(src.key); s != nil && s.program.Size() <= maxSize && s.bytes <= allowed {
		return s, resp.Reply{}
	}
	if len(src.text) >= longText {
		if !tx.IsWriter() {
			tx.Account().ExpectSlow()
		}
		h.compiling.Lock()
		defer h.compiling.Unlock()
	}
	textBytes := scriptBytes + 2*len(src.text) + nameBytes*strings.Count(src.text, ",")
	if atLeastV5(tx) {
		maxSize = min(maxSize, max(0, budget.Shares*allowed-textBytes)/partBytes)
	}
	s, refusal := src.compile(maxSize)
	if s == nil && maxSize < maxSizeAt(tx) && strings.HasSuffix(refusal.Str, "too complex") {
		tx.Account().Spend(maxSize * partSteps)
		return nil, errProgramMemory
	}
	if s == nil {
		return nil, refusal
	}
	if s.bytes = textBytes + partBytes*s.program.Size(); s.bytes <= allowed {
		h.compiled.put(src.key, s, min(allowed, maxCacheBytes))
	} else if atLeastV5(tx) {
		tx.Cost().Work += s.program.Size() * partSteps
		tx.Account().Spend(s.program.Size() * partSteps)
		tx.Account().Allocate(s.bytes)
	}
	return s, resp.Reply{}
}

func (src source) compile(maxSize int) (*script, resp.Reply) {
	text := strings.Clone(src.text) // the program refers to it; the entry's bytes are not ours
	var f flags
	var code, why string
	name, failed := sourceName, "ERR Error compiling script (new function): "
	if src.library {
		name, failed = librarySource, "ERR Error compiling function: "
		_, code, why = parseMetadata(text)
	} else {
		f, code, why = parseShebang(text)
	}
	if why != "" {
		return nil, failure("ERR " + why)
	}
	program, err := lua.Compile(code, name, maxSize)
	if err != nil {
		return nil, failure(failed + err.Error())
	}
	return &script{program: program, flags: f}, resp.Reply{}
}

// programs is an LRU cache of compiled scripts and libraries. Nodes need not have the same ones.
type programs struct {
	mu    sync.Mutex // guards what follows
	bytes int
	byKey map[string]*list.Element
	order list.List // of *cached, the last used first
}

type cached struct {
	key string
	*script
}

func (p *programs) get(key string) *script {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.byKey[key]
	if e == nil {
		return nil
	}
	p.order.MoveToFront(e)
	return e.Value.(*cached).script
}

// put evicts other programs while the cache has more than limit bytes.
func (p *programs) put(key string, s *script, limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byKey == nil {
		p.byKey = map[string]*list.Element{}
	}
	if p.byKey[key] != nil {
		return // another goroutine was faster
	}
	key = strings.Clone(key)
	p.byKey[key] = p.order.PushFront(&cached{key, s})
	for p.bytes += s.bytes; p.bytes > limit && p.order.Len() > 1; {
		oldest := p.order.Remove(p.order.Back()).(*cached)
		delete(p.byKey, oldest.key)
		p.bytes -= oldest.bytes
	}
}
