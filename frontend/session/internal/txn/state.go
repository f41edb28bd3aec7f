package txn

import (
	"strconv"
	"strings"
	"sync"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

// The memory of a queued command or watched key besides its text, and of each argument, in bytes.
const (
	ItemCost = 128
	argCost  = 24
)

// ErrTooManyWatched is the reply to a WATCH that exceeds the Budget.
var ErrTooManyWatched = resp.Error("OOM the watched keys take more than 'request-max-memory' allows; not all of these are watched")

// Budget limits the memory that a connection keeps between pipelines.
type Budget interface {
	// Retain sets that memory, unless it is too much.
	Retain(bytes int) bool
}

// State is the transaction state of one connection. It shows its progress in the client's state.
type State struct {
	Budget      Budget
	Watchers    *Watchers
	Client      *core.Client
	ClientState *core.ClientState // refreshed after each change
	collected
}

type collected struct {
	Transaction
	Open    bool // between MULTI and EXEC
	Aborted bool // a command was refused, so EXEC will be too

	bytes   int                       // of the queue in the log
	memory  int                       // of the queue and the watched keys
	watches map[commands.Watched]bool // Watched without versions
}

// Queues reports whether a command must wait for EXEC.
func (s *State) Queues(spec *core.Spec) bool { return s.Open && !spec.Is(trait.NotQueued) }

// Multi runs MULTI.
func (s *State) Multi() resp.Reply {
	if s.Open {
		return resp.Error("ERR MULTI calls can not be nested")
	}
	s.Open = true
	s.publish()
	return resp.OK
}

// Discard runs DISCARD.
func (s *State) Discard() resp.Reply {
	if !s.Open {
		return resp.Error("ERR DISCARD without MULTI")
	}
	s.End()
	return resp.OK
}

// Watch runs WATCH outside MULTI. version returns a key's version, or an error.
func (s *State) Watch(keys []string, version func(key string) resp.Reply) resp.Reply {
	defer s.publish()
	for _, key := range keys {
		w, memory := commands.Watched{DB: s.ClientState.DB, Key: key}, s.memory+len(key)+ItemCost
		if s.watches[w] {
			continue
		}
		if !s.Budget.Retain(memory) {
			return ErrTooManyWatched
		}
		v := version(key)
		if v.IsError() {
			return v
		}
		if s.watches == nil {
			s.watches = map[commands.Watched]bool{}
		}
		w.Key = strings.Clone(key)
		s.watches[w], s.memory = true, memory
		s.Watchers.add(w, 1)
		w.Version = uint64(v.Int)
		s.Watched = append(s.Watched, w)
	}
	return resp.OK
}

// Reserve accounts for a command of size bytes in the log, ahead of Add. If the transaction
// becomes larger than limit or than the Budget, it calls Overflow and returns an error text.
func (s *State) Reserve(args []string, size, limit int) (refusal string) {
	s.bytes += size
	s.memory += size + ItemCost + argCost*len(args)
	switch {
	case s.bytes > limit:
		refusal = "ERR " + TooLarge(limit)
	case !s.Budget.Retain(s.memory):
		refusal = resp.ErrRequestTooLarge.Error()
	default:
		return ""
	}
	s.Overflow()
	return refusal
}

// TooLarge returns why a transaction of more than limit bytes is refused.
func TooLarge(limit int) string {
	return "transaction is larger than a log entry may be (" + strconv.Itoa(limit) + " bytes)"
}

// Add queues a command. It copies the arguments, which would keep their pipeline in memory.
func (s *State) Add(spec *core.Spec, args []string, judge core.Judge) {
	clones := make([]string, len(args))
	for i, arg := range args {
		clones[i] = strings.Clone(arg)
	}
	s.Queue = append(s.Queue, Command{Spec: spec, Args: clones, Judge: judge})
	s.publish()
}

// Overflow aborts an open transaction and frees its queue.
func (s *State) Overflow() {
	s.Aborted, s.Queue = s.Open, nil
	s.Budget.Retain(0)
}

// Refuse aborts an open transaction for a command that was not admitted, and returns the error
// text to send. A refused EXEC ends the transaction.
func (s *State) Refuse(args []string, text string) string {
	if !strings.EqualFold(args[0], "exec") { // it may have failed to resolve
		s.Aborted = s.Open
		return text
	}
	s.End()
	return "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(text, "ERR ")
}

// Take ends the transaction and returns it for EXEC, or else an error.
func (s *State) Take() (t Transaction, refusal resp.Reply) {
	if !s.Open {
		return t, resp.Error("ERR EXEC without MULTI")
	}
	if t = s.Transaction; s.Aborted {
		refusal = resp.Error("EXECABORT Transaction discarded because of previous errors.")
	}
	s.End()
	return t, refusal
}

// End forgets what was queued and watched.
func (s *State) End() {
	s.Close()
	s.Budget.Retain(0)
	s.publish()
}

// Close is End for a connection that has ended.
func (s *State) Close() {
	for key := range s.watches {
		s.Watchers.add(key, -1)
	}
	s.collected = collected{}
}

func (s *State) publish() {
	s.Client.Change(func(state *core.ClientState) {
		state.InMulti, state.Queued, state.QueuedBytes, state.Watched = s.Open, len(s.Queue), s.bytes, len(s.Watched)
	})
	*s.ClientState = s.Client.State()
}

// Watchers counts the connections of a node that watch each key, for INFO.
type Watchers struct {
	mu    sync.Mutex // guards count
	count map[commands.Watched]int
}

func (w *Watchers) add(key commands.Watched, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == nil {
		w.count = map[commands.Watched]int{}
	}
	if w.count[key] += n; w.count[key] == 0 {
		delete(w.count, key)
	}
}

// Keys returns the number of distinct watched keys.
func (w *Watchers) Keys() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.count)
}
