package session

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
	"coordd/ring"
)

// admission decides whether a connection's command may run.
type admission struct {
	*connection
	auth           *authorizer
	tx             *txn.State
	router         *routing.Router
	featureVersion *atomic.Int64 // see Handler
	noShortage     bool          // the nodes had none earlier in this queue
}

// admissionChecks return the error text for a command, or "". Clients can observe their order, which is
// that of Redis. An unknown command or a wrong number of arguments is reported before all of them.
var admissionChecks = [...]func(*admission, *core.Spec, []string) string{
	(*admission).authenticated,
	(*admission).authorized,
	(*admission).redirected,
	(*admission).inTransaction,
	(*admission).withinMemory,
	(*admission).withinReserves,
	(*admission).whileSubscribed,
	(*admission).withinEntry,
	(*admission).enabled,
}

// admit takes the result of Table.Resolve. It returns the row to run, or nil and the error text.
func (a *admission) admit(spec *core.Spec, args []string) (_ *core.Spec, refusal string) {
	if a.client.OnSentinelPort() {
		if reply := a.node.Table.SentinelRefusal(args); reply.IsError() {
			return nil, reply.Str
		}
	}
	if spec == nil {
		_, reply := a.node.Table.Resolve(args)
		return nil, reply.Str
	}
	for _, check := range admissionChecks {
		if text := check(a, spec, args); text != "" {
			return nil, text
		}
	}
	return spec, ""
}

// authenticated asks Users each time, because the password may have been removed.
func (a *admission) authenticated(spec *core.Spec, _ []string) string {
	if a.state.Authenticated || spec.Flags&core.NoAuth != 0 || a.node.Users.Open() {
		return ""
	}
	return "NOAUTH Authentication required."
}

func (a *admission) authorized(spec *core.Spec, args []string) string {
	return a.auth.authorize(spec, args, a.tx.Open)
}

// redirected sends a client to the leader of its keys' group, if redirects are on. Reads after
// READONLY are served here, and so are keys of several groups, since no node leads them all.
func (a *admission) redirected(spec *core.Spec, args []string) string {
	if !a.redirects() && a.client.Scope() == nil || spec.Conn != nil || spec.Flags&core.NotKeys != 0 {
		return ""
	}
	if a.state.Tracking.BCast { // broadcast invalidations must cover these keys
		for i := range spec.Keys.In(args) {
			a.client.UseGroup(a.router.GroupOfKey(args[i]))
		}
	}
	group, one := a.router.GroupOfKeys(routing.NoGroup, spec, args)
	if !one || a.state.ReadOnly && spec.Flags&core.Read != 0 {
		return ""
	}
	for i := range spec.Keys.In(args) {
		slot := ring.SlotOf(args[i])
		if addr := a.redirectTarget(slot, group); addr != "" {
			return "MOVED " + strconv.Itoa(int(slot)) + " " + addr
		}
	}
	return ""
}

// redirectTarget returns the address for a MOVED reply, or "".
//
// Even with redirects off, a scoped connection is redirected after a leader change: most
// clients reload the topology only then, and until they do they skip the new master's keys
// in a SCAN. go-redis reloads before every fan-out, and cannot follow MOVED when its
// retries are off.
func (a *admission) redirectTarget(slot uint16, group int) string {
	switch scope := a.client.Scope(); {
	case a.router.Epoch > 0 && len(a.tx.Queue)+len(a.tx.Watched) > 0: // a move must not abort a transaction that has begun here
	case a.redirects():
		return a.node.Topology.Redirect(slot, a.client.TLS())
	case scope.Moved(group) && !strings.HasPrefix(a.state.LibName, "go-redis"):
		return scope.Leader(group)
	}
	return ""
}

func (a *admission) inTransaction(spec *core.Spec, _ []string) string {
	if a.tx.Open && spec.Flags&core.NoMulti != 0 {
		return "ERR Command not allowed inside a transaction"
	}
	return ""
}

// withinMemory refuses what may use more memory above maxmemory. Unlike Redis it lets a transaction
// queue other commands, which consumers need to drain the node.
func (a *admission) withinMemory(spec *core.Spec, args []string) string {
	if !a.grows(spec, args) || !a.node.Memory.Full(a.growingGroup(spec, args)) {
		return ""
	}
	if spec.Is(trait.LeaseDo) && !a.tx.Open {
		return "" // a registration counts against the coordination reserve
	}
	return errs.OOM.Str
}

// withinReserves refuses what a Shortage rules out, as far as that is known before apply.
func (a *admission) withinReserves(spec *core.Spec, args []string) string {
	// Larger scripts and messages need not add data, but would use up the disk through the log.
	const maxUncheckedBytes = 4 << 10
	if spec.Flags&core.Read != 0 {
		return ""
	}
	if a.noShortage = a.noShortage || a.node.Memory.Shortage(routing.NoGroup) == 0; a.noShortage {
		return ""
	}
	short, large := a.node.Memory.Shortage(a.growingGroup(spec, args)), size(args) > maxUncheckedBytes
	unchecked := spec.Flags&core.PubSub != 0 || spec.Is(trait.StoresScript) || a.node.Table.RunsProgram(spec, args)
	switch {
	case short&core.DiskLow != 0 && (a.grows(spec, args) || large && unchecked && spec.Flags&core.Write != 0):
		return core.ErrDiskFull.Str
	case spec.Is(trait.Subscribes) && (a.state.Subscribed() || large):
		return short.RefuseNewState().Str // maxclients bounds the first, small subscriptions of connections
	}
	return ""
}

// grows reports whether a command, or for EXEC its transaction, may add data.
func (a *admission) grows(spec *core.Spec, args []string) bool {
	return a.node.addsData(spec, args) ||
		spec.Is(trait.Exec) && slices.ContainsFunc(a.tx.Queue, func(q txn.Command) bool { return a.node.addsData(q.Spec, q.Args) })
}

// growingGroup returns the group of a command's first key, or routing.NoGroup.
func (a *admission) growingGroup(spec *core.Spec, args []string) int {
	if a.router.Sole {
		return a.router.First
	}
	if spec.Keys.First > 0 && spec.Keys.First < len(args) {
		return a.router.GroupOfKey(args[spec.Keys.First])
	}
	for i := range spec.Keys.In(args) {
		return a.router.GroupOfKey(args[i])
	}
	if spec.Is(trait.Exec) {
		for _, q := range a.tx.Queue {
			if group := a.growingGroup(q.Spec, q.Args); group != routing.NoGroup {
				return group
			}
		}
	}
	return routing.NoGroup
}

// whileSubscribed restricts a RESP2 subscriber, which could not tell replies from messages.
func (a *admission) whileSubscribed(spec *core.Spec, _ []string) string {
	if !a.state.Subscribed() || a.state.Proto != resp.RESP2 || spec.Is(trait.WhileSubscribed|trait.Subscribes|trait.Unsubscribes) {
		return ""
	}
	return "ERR Can't execute '" + spec.Name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}

// withinEntry refuses a command that does not fit a log entry, together with its user's rules.
// It applies to local commands too, because SUBSCRIBE, WATCH and ACL SETUSER log their arguments.
func (a *admission) withinEntry(_ *core.Spec, args []string) string {
	n := size(args)
	if judge := a.auth.judge; judge != nil {
		n += len(judge.Name()) + len(judge.Rules()) + len(a.node.Users.Origin())
	}
	if n <= a.node.MaxCommand {
		return ""
	}
	return "ERR command is larger than a log entry may be (" + strconv.Itoa(a.node.MaxCommand) + " bytes)"
}

// enabled refuses a command that some node of the cluster could not apply.
func (a *admission) enabled(spec *core.Spec, _ []string) string {
	if int64(spec.FeatureVersion()) <= a.featureVersion.Load() {
		return ""
	}
	switch err := a.requireVersion(spec.FeatureVersion()); {
	case err == nil:
	case errors.Is(err, a.node.Unavailable): // a restarted node needs a leader to learn the version
		a.outage.add(core.AllGroups, a.node.Unavailable)
		return a.node.failures().NoLeader()
	default:
		return "ERR '" + spec.Name + "' " + err.Error()
	}
	if v := int64(spec.FeatureVersion()); v > a.featureVersion.Load() {
		a.featureVersion.Store(v) // a lost update is repeated by the next command
	}
	return ""
}

// requireVersion does not wait for a leader again during an outage.
func (a *admission) requireVersion(version int) error {
	if a.outage.err != nil && a.node.Replication.CommittedFeatureVersion() < version {
		return a.node.Unavailable
	}
	return a.node.Replication.RequireFeatureVersion(version)
}
