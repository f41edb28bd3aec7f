package load

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

// Bounds of the histories.
const (
	KeysPerKind = 2               // keys of one kind that are worked on at a time
	CheckWithin = 2 * time.Minute // that judging the history of a key may take

	opsPerKey     = 1500 // a key's history is closed and judged after so many operations
	unknownPerKey = 4    // and earlier when so many outcomes are open, for each doubles the search,
	opsAfter      = 150  // but not before so many more, which may show what became of them,
	mostUnknown   = 8    // unless so many are open

	undecidedShare = 50 // one history in so many may take too long to check
)

// A track is one key under test, with its history.
type track struct {
	kind Kind
	key  string

	ops      []porcupine.Operation // under book.mu, like all below
	inFlight int
	unknown  int
	lastOpen int // len(ops) when the last unknown outcome was added
	closed   bool
	kept     bool // in a file
}

func (tr *track) full() bool {
	return len(tr.ops) >= opsPerKey || tr.unknown >= mostUnknown ||
		tr.unknown >= unknownPerKey && len(tr.ops)-tr.lastOpen >= opsAfter
}

// A book holds the histories of a run. Full ones are judged while the run goes
// on, so that a long run needs no more memory than a short one.
type book struct {
	artifacts func() string // made only when something failed
	unknown   atomic.Int64  // operations without a known outcome
	refused   atomic.Int64  // operations that were refused because of a fault
	undecided atomic.Int64  // histories that could not be judged in time

	run         func(check func())  // see Workload.CheckWith
	found       func(report string) // see Workload.OnFault
	concurrency int                 // operations in flight at which clients prefer another key; 0 for no limit

	mu     sync.Mutex
	tracks []*track // those worked on now
	made   int      // keys so far, for their names
	judged map[string]int
	faults []string // what was wrong, in the order found

	full   chan *track
	judges sync.WaitGroup
}

func newBook(artifacts func() string, kinds []Kind) *book {
	b := &book{
		artifacts: artifacts,
		run:       func(check func()) { check() },
		found:     func(string) {},
		judged:    map[string]int{},
		full:      make(chan *track, 1024),
	}
	for _, k := range kinds {
		for range KeysPerKind {
			b.tracks = append(b.tracks, b.fresh(k))
		}
	}
	b.judges.Go(func() { // ends in finish
		for tr := range b.full {
			b.judge(tr)
		}
	})
	return b
}

// fresh makes a key that no run on this cluster has used. The caller holds mu,
// or is alone.
func (b *book) fresh(k Kind) *track {
	b.made++
	return &track{kind: k, key: fmt.Sprintf("%s:%d", k.Name, b.made)}
}

// begin picks a key for the next operation.
func (b *book) begin(r *rand.Rand) *track {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := r.IntN(len(b.tracks))
	tr := b.tracks[first]
	// Without a limit, all clients would end up on the few keys of an unavailable group,
	// leaving the other groups idle and those histories too concurrent to check.
	for i := range b.tracks {
		if next := b.tracks[(first+i)%len(b.tracks)]; next.inFlight < b.concurrency {
			tr = next
			break
		}
	}
	tr.inFlight++
	return tr
}

// drop ends an operation that has nothing to tell: it never left, or it was a
// read that got no answer.
func (b *book) drop(tr *track) { b.end(tr, nil) }

// end adds an operation to its key's history. An unknown outcome may take
// effect at any later time, so its operation never returns.
func (b *book) end(tr *track, op *porcupine.Operation) {
	if b.enter(tr, op) {
		b.full <- tr
	}
}

// enter does end's work and tells whether the key is ready to be judged.
func (b *book) enter(tr *track, op *porcupine.Operation) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	tr.inFlight--
	if op != nil {
		tr.ops = append(tr.ops, *op)
		if op.Output.(outcome).unknown {
			tr.ops[len(tr.ops)-1].Return = math.MaxInt64
			tr.unknown++
			tr.lastOpen = len(tr.ops)
		}
	}
	if tr.full() && !tr.closed {
		tr.closed = true
		for i, old := range b.tracks {
			if old == tr {
				b.tracks[i] = b.fresh(tr.kind)
			}
		}
	}
	return tr.closed && tr.inFlight == 0
}

// fault notes a broken promise.
func (b *book) fault(format string, args ...any) {
	report := fmt.Sprintf(format, args...)
	b.found(report)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults = append(b.faults, report)
}

// failed tells whether anything was wrong so far.
func (b *book) failed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.faults) > 0
}

// judge checks the history of a key that nobody works on any more.
func (b *book) judge(tr *track) {
	var info porcupine.LinearizationInfo
	var err error
	b.run(func() { info, err = tr.kind.check(tr.ops, CheckWithin) })
	if errors.Is(err, errUndecided) {
		b.undecided.Add(1)
		return
	}
	b.count(tr.kind.Name, len(tr.ops))
	if err != nil {
		b.fault("%s: %v (%d operations; history and picture in %s)", tr.key, err, len(tr.ops), b.keep(tr, info))
	}
}

func (b *book) count(name string, judged int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.judged[name] += judged
}

// keep writes a key's history, and porcupine's picture of it, to files.
func (b *book) keep(tr *track, info porcupine.LinearizationInfo) string {
	tr.kept = true
	base := filepath.Join(b.artifacts(), filepath.Base(tr.key))
	file, err := os.Create(base + ".jsonl")
	if err != nil {
		return err.Error()
	}
	defer file.Close()
	lines := json.NewEncoder(file)
	for _, op := range tr.ops {
		if err := lines.Encode(map[string]any{
			"client": op.ClientId, "call": op.Call, "return": op.Return, "did": op.Input, "got": describe(op.Output.(outcome)),
		}); err != nil {
			return err.Error()
		}
	}
	if tr.kind.model.Step != nil {
		if err := porcupine.VisualizePath(tr.kind.model, info, base+".html"); err != nil {
			return err.Error()
		}
	}
	return base + ".*"
}

// pictureWithin bounds what porcupine draws a history by that nothing is wrong with.
const pictureWithin = time.Second

// keepLast keeps the histories of the keys that were worked on last.
func (b *book) keepLast() {
	for _, tr := range b.tracks {
		if tr.kept {
			continue
		}
		var info porcupine.LinearizationInfo
		if tr.kind.model.Step != nil {
			b.run(func() { _, info = porcupine.CheckOperationsVerbose(tr.kind.model, tr.ops, pictureWithin) })
		}
		b.keep(tr, info)
	}
}

// finish judges what is left, when no operation is in flight any more, and
// returns every fault of the run.
func (b *book) finish() []string {
	for _, tr := range b.tracks {
		b.full <- tr
	}
	close(b.full)
	b.judges.Wait()
	if n := int(b.undecided.Load()); n > b.made/undecidedShare {
		b.fault("%d of %d histories could not be checked in time", n, b.made)
	}
	return b.faults
}
