package session

import (
	"errors"
	"math/bits"
	"strconv"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
)

// A gate looks at a command before anything is done with it and returns the
// text of a refusal, or "". It changes nothing but what is kept of refusals.
type gate func(s *Session, spec *commands.Spec, args []string) string

// gates is the order in which a command is judged, which clients can observe:
// an unknown command is unknown before it is unauthenticated, as in Redis. The
// first gate (known, right number of arguments) is Table.Resolve, which finds
// the row that the others look at.
var gates = [...]gate{
	authenticated,
	permitted,
	ours,
	inTransaction,
	inMemory,
	withinReserves,
	inSubscriptions,
	room,
	ready,
	enabled,
}

// admit asks all gates. It returns the row to run, or nil and the refusal.
func (s *Session) admit(args []string) (*commands.Spec, resp.Reply) {
	spec, refusal := s.cfg.Table.Resolve(args)
	if spec == nil {
		return nil, refusal
	}
	return s.admitResolved(spec, args)
}

// admitResolved is admit for a command whose row is known.
func (s *Session) admitResolved(spec *commands.Spec, args []string) (*commands.Spec, resp.Reply) {
	for _, g := range gates {
		if text := g(s, spec, args); text != "" {
			return nil, resp.Error(text)
		}
	}
	return spec, resp.Reply{}
}

// authenticated refuses a client that has not shown a password. One is asked
// for when there is one now: it may have been taken away.
func authenticated(s *Session, spec *commands.Spec, _ []string) string {
	if s.state.Authenticated || spec.Flags&commands.NoAuth != 0 || s.cfg.Users.Open() {
		return ""
	}
	return "NOAUTH Authentication required."
}

// ours sends a client that asked to be sent to the leader of the keys' group. A
// connection that has said READONLY reads here, and so does whoever names keys of
// several groups: no node leads them all.
func ours(s *Session, spec *commands.Spec, args []string) string {
	if s.cfg.Redirect == nil && s.client.Scope() == nil || spec.Conn != nil || spec.Flags&commands.NotKeys != 0 {
		return ""
	}
	s.noteCachedGroups(spec, args)
	group, one := s.groupOfKeys(noGroup, spec, args)
	if !one || s.state.ReadOnly && spec.Flags&commands.Read != 0 {
		return ""
	}
	for i := range spec.Keys.In(args) {
		slot := ring.SlotOf(args[i])
		if addr := s.redirectTarget(slot, group); addr != "" {
			return "MOVED " + strconv.Itoa(int(slot)) + " " + addr
		}
	}
	return ""
}

// inTransaction refuses what makes no sense between MULTI and EXEC.
func inTransaction(s *Session, spec *commands.Spec, _ []string) string {
	if s.tx.open && spec.Flags&commands.NoMulti != 0 {
		return "ERR Command not allowed inside a transaction"
	}
	return ""
}

// whileSubscribed are the commands that a client of RESP2 may send while it has
// subscriptions: what else it reads must be messages.
var whileSubscribed = map[string]bool{
	"subscribe": true, "psubscribe": true, "ssubscribe": true, "unsubscribe": true, "punsubscribe": true, "sunsubscribe": true,
	"ping": true, "quit": true, "reset": true,
}

func inSubscriptions(s *Session, spec *commands.Spec, _ []string) string {
	if !s.state.Subscribed() || s.state.Proto != resp.RESP2 || whileSubscribed[spec.Name] {
		return ""
	}
	return "ERR Can't execute '" + spec.Name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}

// room refuses a command that no entry of the log could hold, also one that only
// makes others go there: the log is told of what SUBSCRIBE, WATCH and ACL SETUSER name.
func room(s *Session, _ *commands.Spec, args []string) string {
	if s.weight(args) <= s.cfg.MaxCommand {
		return ""
	}
	return "ERR command is larger than a log entry may be (" + strconv.Itoa(s.cfg.MaxCommand) + " bytes)"
}

// size is how many bytes a command takes in a log entry.
func size(args []string) int {
	n := 1 + uvarintSize(len(args)) // the database comes first
	for _, a := range args {
		n += uvarintSize(len(a)) + len(a)
	}
	return n
}

func uvarintSize(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }

// enabled refuses a command that some node of the cluster could not apply.
func enabled(s *Session, spec *commands.Spec, _ []string) string {
	// coordd's own operator commands never reach the log, and are needed during an upgrade.
	operator := spec.Since == "coordd" && spec.Conn != nil && spec.Flags&commands.NoScript != 0
	if spec.FeatureVersion() == 1 || spec.Flags&commands.Exports != 0 || operator || s.cfg.RequireFeatureVersion == nil {
		return ""
	}
	switch err := s.cfg.RequireFeatureVersion(spec.FeatureVersion()); {
	case err == nil:
	case errors.Is(err, s.cfg.Unavailable): // a restarted node needs a leader to learn the version
		return NoLeader(s.cfg.RequestTimeout)
	default:
		return "ERR '" + spec.Name + "' " + err.Error()
	}
	if v := int64(spec.FeatureVersion()); v > s.h.featureVersion.Load() {
		s.h.featureVersion.Store(v) // a lost update is repeated by the next command
	}
	return ""
}

// ready refuses commands on data while the node's state is not there yet.
func ready(s *Session, spec *commands.Spec, _ []string) string {
	if spec.Flags&commands.Loading != 0 || spec.Data == nil || s.cfg.Ready() {
		return ""
	}
	return "LOADING Redis is loading the dataset in memory"
}
