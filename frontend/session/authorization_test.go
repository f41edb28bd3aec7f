package session

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// guest is a user who may use some commands, on keys that begin with "my", and not
// SORT by others.
type guest struct{ commands []string }

func (g *guest) Name() string  { return "guest" }
func (g *guest) Rules() string { return strings.Join(g.commands, "+") }
func (g *guest) Judge(spec *core.Spec, args []string) (why core.Denial, ok bool) {
	if !slices.Contains(g.commands, spec.Name) {
		return core.Denial{Reason: core.DeniedCommand, Command: spec.Name, Object: spec.Name}, false
	}
	for _, use := range spec.KeyUses(args) {
		if !strings.HasPrefix(args[use.At], "my") {
			return core.Denial{Reason: core.DeniedKey, Command: spec.Name, Object: args[use.At]}, false
		}
	}
	if spec.Name == "sort" && len(args) > 2 {
		return core.Denial{Reason: core.DeniedBy, Command: spec.Name, Object: args[3]}, false
	}
	return core.Denial{}, true
}

const noKey = "-NOPERM No permissions to access a key|"

func noCommand(name string) string {
	return "-NOPERM User guest has no permissions to run the '" + name + "' command|"
}

// Every command is judged, also those about the connection, after AUTH and before
// all else; what is refused is told.
func TestPermissions(t *testing.T) {
	r := newRig(t, 1)
	r.expect(t, "SET other 1", "+OK|")
	r.client.SetJudge(&guest{[]string{"get", "set", "mget", "multi", "exec"}})
	r.expect(t, "SET my1 1\n GET my1\n GET other\n MGET my1 other\n DEL my1\n PING\n NOSUCH\n GET\n WATCH my1",
		"+OK|$1|1|"+noKey+noKey+noCommand("del")+noCommand("ping")+
			"-ERR unknown command 'NOSUCH', with args beginning with: |-ERR wrong number of arguments for 'get' command|"+noCommand("watch"))
	want := []string{"false guest 2 other", "false guest 2 other", "false guest 1 del", "false guest 1 ping", "false guest 1 watch"}
	if !slices.Equal(r.host.Denials, want) {
		t.Errorf("told was %q, want %q", r.host.Denials, want)
	}
	r.client.SetJudge(nil)
	r.expect(t, "GET other\n DEL my1", "$1|1|:1|")
}

// A client that has not shown a password is told so, and no more.
func TestPermissionsBeforeAuthentication(t *testing.T) {
	r := newRigOf(t, 1, "sesame")
	r.client.SetJudge(&guest{})
	r.expect(t, "GET a", "-NOAUTH Authentication required.|")
	if len(r.host.Denials) > 0 {
		t.Errorf("told was %q", r.host.Denials)
	}
}

// What may not be queued ends the transaction; what was permitted when it was
// queued and is not when EXEC comes is answered in its place, and the rest counts.
func TestPermissionsInTransactions(t *testing.T) {
	r := newRig(t, 1)
	all := &guest{[]string{"get", "set", "ping", "multi", "exec", "discard"}}
	r.client.SetJudge(all)
	r.expect(t, "MULTI\n SET my 1\n SET other 1\n EXEC\n GET my", "+OK|+QUEUED|"+noKey+"-EXECABORT Transaction discarded because of previous errors.|$-1|")
	if !slices.Equal(r.host.Denials, []string{"true guest 2 other"}) {
		t.Errorf("told was %q", r.host.Denials)
	}
	r.expect(t, "MULTI\n SET my 1\n PING\n GET my\n SET my 2", "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|")
	r.client.SetJudge(&guest{[]string{"set", "exec"}})
	const changed = "-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: no permission to execute the command or subcommand|"
	r.expect(t, "EXEC", "*4|+OK|"+changed+changed+"+OK|")
	r.client.SetJudge(all)
	r.expect(t, "GET my\n MULTI\n SET my 3\n GET my", "$1|2|+OK|+QUEUED|+QUEUED|")
	r.client.SetJudge(&guest{[]string{"get", "exec"}})
	r.expect(t, "EXEC", "*2|"+changed+"$1|2|")
	r.client.SetJudge(all)
	r.expect(t, "MULTI\n SET my 3", "+OK|+QUEUED|")
	r.client.SetJudge(&guest{[]string{"exec"}})
	r.expect(t, "EXEC", "*1|"+changed)
	r.client.SetJudge(all)
	r.expect(t, "MULTI\n SET my 3", "+OK|+QUEUED|")
	r.client.SetJudge(&guest{[]string{"get"}})
	r.expect(t, "EXEC\n GET my", "-EXECABORT Transaction discarded because of: NOPERM User guest has no permissions to run the 'exec' command|$1|2|")
}

// SORT may be queued whatever it sorts by, and is refused in its place.
func TestSortingInTransactions(t *testing.T) {
	r := newRig(t, 1)
	r.client.SetJudge(&guest{[]string{"get", "set", "sort", "multi", "exec"}})
	const refused = "-ERR BY option of SORT denied due to insufficient ACL permissions.|"
	r.expect(t, "SORT my BY w*\n MULTI\n SET my 1\n SORT my BY w*\n GET my\n EXEC",
		refused+"+OK|+QUEUED|+QUEUED|+QUEUED|*3|+OK|"+refused+"$1|1|")
}

// programs stand for EVAL and its kin: they tell as whom they run.
func programs() core.Group {
	tell := func(tx *store.Tx, args []string) resp.Reply { return resp.Simple("unjudged") }
	as := func(tx *store.Tx, args []string) resp.Reply {
		return resp.Simple(fmt.Sprint(strings.Join(args[:commands.AsHead], " "), " ", strings.Join(args[commands.AsHead:], "/")))
	}
	return core.Group{Name: "scripting", Specs: []core.Spec{
		{Name: "eval", Arity: -2, Flags: core.Write, Traits: trait.Script, Since: "2.6.0", Summary: "Stands for a program.", Data: tell},
		{Name: "eval_ro", Arity: -2, Flags: core.Read, Traits: trait.Script, Since: "7.0.0", Summary: "Stands for a program that reads.", Data: tell},
		{Name: commands.AsName, Arity: -6, Flags: core.Write | core.Internal, Since: "coordd", Summary: "Runs a command under a user's ACL rules.", Data: as},
		{Name: commands.AsViewName, Arity: -6, Flags: core.Read | core.Internal, Since: "coordd", Summary: "Runs a read under a user's ACL rules.", Data: as},
	}}
}

// Programs of who may not do everything bear the rules of their user, wherever
// they run: in the log, on a view, in a transaction, behind FENCE.
func TestProgramsBearTheirRules(t *testing.T) {
	r := newRigOf(t, 1, "", programs())
	r.expect(t, "EVAL x\n EVAL_RO x", "+unjudged|+unjudged|")
	r.client.SetJudge(&guest{[]string{"eval", "eval_ro", "fence", "multi", "exec", "get"}})
	const rules = " guest eval+eval_ro+fence+multi+exec+get start 1000 "
	r.expect(t, "EVAL x\n GET my", "+coordd.as"+rules+"EVAL/x|$-1|")
	r.expect(t, "EVAL_RO x\n GET my", "+coordd.as-view"+rules+"EVAL_RO/x|$-1|")
	r.expect(t, "MULTI\n EVAL x\n EVAL_RO y\n EXEC", "+OK|+QUEUED|+QUEUED|*2|+coordd.as"+rules+"EVAL/x|+coordd.as"+rules+"EVAL_RO/y|")
	r.expect(t, "MULTI\n EVAL_RO y\n GET my\n EXEC", "+OK|+QUEUED|+QUEUED|*2|+coordd.as-view"+rules+"EVAL_RO/y|$-1|")
	r.expect(t, "FENCE my 1 EVAL x", "+coordd.as"+rules+"FENCE/my/1/EVAL/x|")
}

// The rules count for what an entry of the log may hold.
func TestRulesHaveWeight(t *testing.T) {
	r := newRigOf(t, 1, "", programs())
	r.client.SetJudge(&guest{[]string{"eval", strings.Repeat("x", 600)}})
	r.expect(t, "EVAL "+strings.Repeat("y", 600), "-ERR command is larger than a log entry may be (1000 bytes)|")
}

// Who may do everything pays nothing.
func TestUnrestrictedUsersPayNothing(t *testing.T) {
	r := newRig(t, 1)
	spec, args := r.node.Table.Lookup("get"), []string{"GET", "k"}
	if n := testing.AllocsPerRun(100, func() { r.admission.authorized(spec, args) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// Who loses the permission for a channel while it subscribes is cut off.
func TestPermissionLostWhileSubscribing(t *testing.T) {
	channel := core.Group{Name: "pubsub", Specs: []core.Spec{{Name: "subscribe", Arity: -2, Flags: core.PubSub, Since: "2.0.0", Summary: "Stands for SUBSCRIBE.",
		Conn: func(c *core.Client, args []string) resp.Reply {
			if args[1] == "lost" {
				c.SetJudge(&guest{[]string{"get"}})
			}
			return resp.OK
		}}}}
	r := newRigOf(t, 1, "", channel)
	r.client.SetJudge(&guest{[]string{"get", "subscribe"}})
	if r.expect(t, "SUBSCRIBE kept\n GET my", "+OK|$-1|"); r.wire.closing {
		t.Error("it ends though it may listen")
	}
	if r.expect(t, "SUBSCRIBE lost\n GET my", "+OK|"); !r.wire.closing {
		t.Error("it goes on though it may not listen any more")
	}
	r = newRigOf(t, 1, "", channel)
	r.client.SetJudge(&guest{[]string{"get", "subscribe", "multi", "exec"}})
	if r.expect(t, "MULTI\n SUBSCRIBE kept\n EXEC\n GET my", "+OK|+QUEUED|*1|+OK|$-1|"); r.wire.closing {
		t.Error("after EXEC it ends though it may listen")
	}
	if r.expect(t, "MULTI\n SUBSCRIBE lost\n EXEC\n GET my", "+OK|+QUEUED|*1|+OK|"); !r.wire.closing {
		t.Error("after EXEC it goes on though it may not listen any more")
	}
}
