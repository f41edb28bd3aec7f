package session

import (
	"slices"
	"strings"

	"coordd/commands"
)

// reading is keys that a client which caches is about to read.
type reading struct {
	number uint64   // of the command that reads them
	keys   []string // nil: those that its scripts will read
	cached bool
}

// remember notes which keys a command is about to read, for a client that caches
// them. In MULTI, the commands read when EXEC carries them out.
func (s *Session) remember(spec *commands.Spec, args []string) {
	switch {
	case s.tx.open && !immediate[spec.Name], spec.Name == "multi":
		return
	case spec.Name == "exec":
		rememberQueue(s, s.tx.queue)
	default:
		s.rememberKeys(spec, args)
	}
	if !strings.HasPrefix(spec.Name, "client|") {
		endCaching(s)
	}
}

// rememberQueue is remember for the commands of a transaction. A queued CLIENT CACHING
// applies to all that follow it.
func rememberQueue(s *Session, queue []queued) {
	t := &s.state.Tracking
	for _, q := range queue {
		if q.spec.Name == "client|caching" && strings.EqualFold(q.args[2], "yes") == t.OptIn {
			t.Caching = true
		}
		s.rememberKeys(q.spec, q.args)
	}
}

// endCaching ends the effect of CLIENT CACHING, which lasts for one command or transaction.
func endCaching(s *Session) {
	if s.state.Tracking.Caching {
		s.client.Change(func(state *commands.ClientState) { state.Tracking.Caching = false })
		s.state.Tracking.Caching = false
	}
}

// startTracking runs a transaction's CLIENT TRACKING commands before its data commands if the
// client does not track yet, because keys must be registered before they are read.
func (m *mixed) startTracking(s *Session) {
	if s.tracks() {
		return
	}
	first := len(m.queue)
	for i, q := range m.queue {
		if q.spec.Name == "client|tracking" && q.denied == "" {
			reply := s.local(q.spec, q.args)
			m.queue[i].early, first = &reply, min(first, i)
		}
	}
	if m.startedTracking = s.tracks(); m.startedTracking {
		rememberQueue(s, m.queue[first:])
	}
}

// finishTracking undoes startTracking if the transaction did not run.
func (m *mixed) finishTracking(s *Session, ran bool) {
	endCaching(s)
	if m.startedTracking && !ran {
		s.local(s.cfg.Table.Lookup("client|tracking"), []string{"CLIENT", "TRACKING", "OFF"})
	}
}

// scripts read what they are told to.
var scripts = map[string]bool{"eval": true, "evalsha": true, "fcall": true}

func (s *Session) rememberKeys(spec *commands.Spec, args []string) {
	if spec.Data == nil || spec.Flags&(commands.PubSub|commands.NotKeys) != 0 || spec.Flags&commands.Read == 0 && !scripts[spec.Name] {
		return
	}
	t := s.state.Tracking
	cached := !t.BCast && !(t.OptIn && !t.Caching) && !(t.OptOut && t.Caching)
	if s.cfg.Table.RunsProgram(spec, args) && s.scriptTracker() != nil {
		s.reads = append(s.reads, reading{s.number, nil, cached})
		return
	}
	var keys []string
	for i := range spec.Keys.In(args) {
		keys = append(keys, args[i])
	}
	if len(keys) > 0 {
		s.reads = append(s.reads, reading{s.number, keys, cached})
	}
}

// announce tells the tracker what is about to be read. It must be before the
// reading, and had better be after what is older has been applied, so that the
// client is not told of that.
func (s *Session) announce() {
	if len(s.reads) == 0 {
		return // also where groups are asked side by side, which come here at once
	}
	for _, r := range s.reads {
		if r.keys == nil {
			s.cfg.Tracker.(ScriptTracker).Scripting(s.client, r.number, r.cached)
		} else {
			s.cfg.Tracker.Reading(s.client, r.number, r.keys, r.cached)
		}
	}
	clear(s.reads)
	s.reads = s.reads[:0]
}

// reannounce is announce for a command that waits and reads once more: what it
// was told before it waited, it has not been shown.
func (s *Session) reannounce() func() {
	reads := slices.Clone(s.reads)
	return func() {
		if len(reads) > 0 {
			s.cfg.Tracker.Unsent(s.client)
			s.reads = append(s.reads, reads...)
			s.announce()
		}
	}
}

// tracks tells whether the client is told of changes.
func (s *Session) tracks() bool { return s.state.Tracking.On && s.cfg.Tracker != nil }

// scriptTracker returns nil unless the client tracks, and scripts report what they read.
func (s *Session) scriptTracker() ScriptTracker {
	if t, ok := s.cfg.Tracker.(ScriptTracker); ok && s.state.Tracking.On && s.cfg.FeatureVersion != nil && s.cfg.FeatureVersion() >= commands.ScriptReadsFeatureVersion {
		return t
	}
	return nil
}

// sendAll passes all replies to the connection, so that what was read is sent.
func (s *Session) sendAll(r *run) {
	s.finishSubscriptions(r)
	s.send(r)
	if s.tracks() {
		s.cfg.Tracker.Sent(s.client)
	}
}

// signed are calls as the log should have them: those of a client that is told of
// what commands cause bear its name, since it is told of its own behind the reply.
func (s *Session) signed(calls []call) []call {
	if !s.state.Told() {
		return calls
	}
	out := make([]call, len(calls))
	for i, c := range calls {
		out[i] = c
		if c.script > 0 && s.scriptTracker() != nil { // also one that only reads
			out[i].args = commands.By(s.client.Author(c.number), c.args)
		} else {
			out[i].args = s.sign(c.number, c.spec, c.args)
		}
	}
	return out
}

func (s *Session) sign(number uint64, spec *commands.Spec, args []string) []string {
	if !s.state.Told() || spec.Flags&commands.Write == 0 {
		return args
	}
	return commands.By(s.client.Author(number), args)
}

// follow adds what the client is told behind the replies up to a command's.
func (s *Session) follow(r *run, number uint64) {
	if s.state.Told() {
		r.out = s.client.Follow(r.out, number)
	}
}
