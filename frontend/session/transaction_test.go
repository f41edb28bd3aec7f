package session

import (
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

// A transaction is one command of the log: with its neighbours in a pipeline it
// is one proposal.
func TestTransactionIsOneProposal(t *testing.T) {
	r := newRig(t, 1)
	r.expect(t, "SET a 1\n MULTI\n INCR a\n INCR a\n EXEC\n GET a", "+OK|+OK|+QUEUED|+QUEUED|*2|:2|:3|$1|3|")
	if got := r.logs[0].Proposed; len(got) != 1 || got[0] != 3 {
		t.Errorf("proposals %v, want one of three commands", got)
	}
}

// One that only reads needs no log.
func TestTransactionOfReadsIsAView(t *testing.T) {
	r := newRig(t, 1)
	r.expect(t, "SET a 1", "+OK|")
	r.expect(t, "MULTI\n GET a\n EXISTS a\n EXEC", "+OK|+QUEUED|+QUEUED|*2|$1|1|:1|")
	if got := r.logs[0].Proposed; len(got) != 1 {
		t.Errorf("a transaction of reads was proposed: %v", got)
	}
}

// For a Redis Cluster client no transaction spans groups, neither by its keys nor by what it watches.
func TestTransactionOverGroups(t *testing.T) {
	const cross = "-CROSSSLOT Keys in request don't hash to the same slot|"
	r := newRig(t, 3)
	r.keepCrossSlot()
	names := strings.NewReplacer("A0", keyIn(r, 0, 0), "A1", keyIn(r, 0, 1), "B0", keyIn(r, 1, 0))
	for _, step := range []struct{ pipeline, want string }{
		{"MULTI\n SET A0 1\n SET A1 2\n EXEC", "+OK|+QUEUED|+QUEUED|*2|+OK|+OK|"},
		{"MULTI\n SET A0 1\n SET B0 2\n EXEC", "+OK|+QUEUED|+QUEUED|" + cross},
		{"WATCH B0\n MULTI\n SET A0 1\n EXEC", "+OK|+OK|+QUEUED|" + cross},
		{"MULTI\n SCAN 0\n EXEC", "+OK|-CROSSSLOT 'scan' runs on all Raft groups, but a transaction is limited to one|-EXECABORT Transaction discarded because of previous errors.|"},
		{"MULTI\n DBSIZE\n EXEC", "+OK|-CROSSSLOT 'dbsize' runs on all Raft groups, but a transaction is limited to one|-EXECABORT Transaction discarded because of previous errors.|"},
		{"MULTI\n PING\n SET A0 1\n EXEC", "+OK|+QUEUED|+QUEUED|*2|+PONG|+OK|"},
		{"WATCH B0\n MULTI\n SET B0 3\n EXEC", "+OK|+OK|+QUEUED|*1|+OK|"},
	} {
		r.expect(t, names.Replace(step.pipeline), step.want)
	}
}

// What no entry can hold is refused while it is queued.
func TestTransactionTooLarge(t *testing.T) {
	r := newRig(t, 1)
	half := strings.Repeat("x", 600)
	r.expect(t, "MULTI\n SET a "+half+"\n SET b "+half+"\n EXEC\n EXISTS a",
		"+OK|+QUEUED|-ERR transaction is larger than a log entry may be (1000 bytes)|"+
			"-EXECABORT Transaction discarded because of previous errors.|:0|")
}

// EXEC counts what the log's form adds to each command, and what is watched.
func TestTransactionTooLargeForItsEntry(t *testing.T) {
	const refused = "-EXECABORT Transaction discarded because of: transaction is larger than a log entry may be (1000 bytes)|"
	r := newRig(t, 1)
	r.expect(t, "MULTI\n"+strings.Repeat("SET a 1\n", 90)+"EXEC\n EXISTS a", "+OK|"+strings.Repeat("+QUEUED|", 90)+refused+":0|")
	key := strings.Repeat("k", 600)
	r.expect(t, "WATCH "+key+"\n WATCH x"+key+"\n MULTI\n SET a 1\n EXEC\n EXISTS a", "+OK|+OK|+OK|+QUEUED|"+refused+":0|")
	r.expect(t, "MULTI\n SET a 1\n EXEC", "+OK|+QUEUED|*1|+OK|")
}

// Local commands run when the transaction does, and not when it does not.
func TestTransactionWithLocalCommands(t *testing.T) {
	r := newRig(t, 1)
	r.expect(t, "WATCH a\n SET a 1\n MULTI\n PING\n SET a 2\n EXEC\n GET a", "+OK|+OK|+OK|+QUEUED|+QUEUED|*-1|$1|1|")
	r.expect(t, "MULTI\n PING\n SET a 2\n PING\n EXEC\n GET a", "+OK|+QUEUED|+QUEUED|+QUEUED|*3|+PONG|+OK|+PONG|$1|2|")
}

// FENCE and the keys of its command are of one group. In a transaction it refuses
// for itself: the others are carried out.
func TestFenceInGroups(t *testing.T) {
	const cross = "-CROSSSLOT Keys in request don't hash to the same slot|"
	r := newRig(t, 3)
	r.keepCrossSlot()
	names := strings.NewReplacer("A0", keyIn(r, 0, 0), "A1", keyIn(r, 0, 1), "B0", keyIn(r, 1, 0))
	for _, step := range []struct{ pipeline, want string }{
		{"LOCK A0 me 60000\n FENCE A0 1 DEL A1\n UNLOCK A0 me", ":1|:0|:1|"},
		{"FENCE A0 1 MSET A0 1 A1 2\n GET A1", "+OK|$1|2|"},
		{"FENCE A0 1 SET B0 1\n FENCE B0 7 SET A0 1\n FENCE A0 8 MSET A1 1 B0 1\n EXISTS B0", cross + cross + cross + ":0|"},
		{"FENCE A0 1 MULTI", "-ERR 'multi' can not be fenced: it is no command on data|"},
		{"FENCE A0 1 SELECT 1", "-ERR 'select' can not be fenced: it is no command on data|"},
		{"MULTI\n FENCE A0 6 SET A1 3\n SET A0 3\n FENCE A0 1 INCR A0\n EXEC", "+OK|+QUEUED|+QUEUED|+QUEUED|*3|" +
			"-FENCED token 6 was not granted for the lock '" + keyIn(r, 0, 0) + "'|+OK|:4|"},
		{"MULTI\n FENCE A0 1 SET B0 3\n EXEC", "+OK|+QUEUED|" + cross},
		{"FENCE A0 8 SET A1 3", "-FENCED token 8 was not granted for the lock '" + keyIn(r, 0, 0) + "'|"},
	} {
		r.expect(t, names.Replace(step.pipeline), step.want)
	}
}

// SUBSCRIBE in a transaction has a word of the log in its place, whose reply nobody
// sees. Who does not know what became of it cannot know what he listens to either.
func TestSubscribingGoesAhead(t *testing.T) {
	listen := func(name string, traits trait.Set) core.Spec {
		return core.Spec{Name: name, Arity: -2, Flags: core.PubSub, Traits: traits, Since: "2.0.0", Summary: "Stands for that.",
			Conn: func(*core.Client, []string) resp.Reply { return resp.Simple(name) }}
	}
	r := newRigOf(t, 1, "", core.Group{Name: "pubsub", Specs: []core.Spec{listen("subscribe", trait.Subscribes), listen("unsubscribe", trait.Unsubscribes)}})
	r.node.PubSub = joinRecorder{}
	r.expect(t, "MULTI\nSUBSCRIBE a\nGET joined\nSET k 1\nSUBSCRIBE b\nEXEC", "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|*4|+subscribe|$1|a|+OK|+subscribe|")
	r.expect(t, "GET joined\nMULTI\nSUBSCRIBE c\nGET k\nEXEC", "$2|ab|+OK|+QUEUED|+QUEUED|*2|+subscribe|$1|1|")
	r.expect(t, "MULTI\nSUBSCRIBE c\nSET k 1\nUNSUBSCRIBE c\nEXEC\nGET joined", "+OK|+QUEUED|+QUEUED|+QUEUED|*3|+subscribe|+OK|+unsubscribe|$2|ab|")
	for fail, closes := range map[error]bool{errUnavailable: false, errLost: true} {
		r.logs[0].Fail = fail
		r.serve("MULTI\nSUBSCRIBE c\nSET k 1\nEXEC")
		if r.wire.closing != closes {
			t.Errorf("after %q the connection ends: %v", fail, r.wire.closing)
		}
		r.wire.closing = false
		r.client.Change(func(s *core.ClientState) { s.Closing = false })
		r.refresh()
	}
}

// joinRecorder appends the channel of a queued subscription to the key "joined".
type joinRecorder struct{ noSubscribers }

func (joinRecorder) Ahead(_ *core.Client, _ int, _ string, _ *core.Spec, args []string) []string {
	return []string{"APPEND", "joined", args[1]}
}
