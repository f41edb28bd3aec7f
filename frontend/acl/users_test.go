package acl

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
	"coordd/commands/state/decided"
	"coordd/frontend/testnode"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// A connection goes by the rules that its user has now, from its next command on.
func TestConnectionsFollow(t *testing.T) {
	r := newRig(t)
	r.expect(`
		admin: ACL SETUSER eve on nopass +get ~a -> OK
		eve: AUTH eve x -> OK
		eve: GET a -> nil
		eve: SET a 1 -> NOPERM User eve has no permissions to run the 'set' command
		admin: ACL SETUSER eve +set resetkeys ~b -> OK
		eve: SET b 1 -> OK
		eve: GET a -> NOPERM No permissions to access a key
		admin: ACL SETUSER eve +@all ~* &* -> OK
		eve: CONFIG SET x y -> OK`)
	if r.client("eve").Judge() != nil {
		t.Error("who may do everything is judged")
	}
	r.expect(`
		admin: ACL SETUSER eve off -> OK
		eve: GET a -> nil
		eve: ACL WHOAMI -> eve`)
}

// The connections of a user who is removed end; the one that said so gets its reply
// first.
func TestRemovedUsers(t *testing.T) {
	r := newRig(t)
	r.expect(`
		admin: ACL SETUSER eve on nopass +@all ~* &* -> OK
		one: AUTH eve x -> OK
		two: AUTH eve x -> OK
		other: PING -> PONG`)
	one, two, other := r.client("one"), r.client("two"), r.client("other")
	r.expect(`one: ACL DELUSER eve nobody -> 1`)
	if !one.State().Closing || slices.Contains(r.Killed(), one.ID()) {
		t.Error("the caller's own connection must end after the reply")
	}
	if !slices.Contains(r.Killed(), two.ID()) || slices.Contains(r.Killed(), other.ID()) {
		t.Errorf("ended are %v", r.Killed())
	}
	r.expect(`admin: ACL SETUSER bob -> OK`)
	if two.Judge() == nil {
		t.Fatal("a later change gave the connection the default user's permissions")
	}
	if _, ok := two.Judge().Judge(r.Table.Lookup("get"), []string{"GET", "k"}); ok {
		t.Error("what it has sent already is carried out as somebody else")
	}
	if s := two.State(); s.Authenticated || s.User != "default" {
		t.Errorf("the removed user's connection is %+v", s)
	}
	r.expect(`three: AUTH eve x -> WRONGPASS invalid username-password pair or user is disabled.`)
	r.decide = func([]string) resp.Reply { return resp.Error("CLUSTERDOWN nobody leads") }
	r.expect(`
		four: ACL DELUSER eve -> 0
		four: ACL SETUSER eve -> CLUSTERDOWN nobody leads`)
	if r.client("four").State().Closing {
		t.Error("nothing was removed")
	}
}

// Who listens to what it may not hear any more is cut off, and nobody else.
func TestSubscribersFollow(t *testing.T) {
	r := newRig(t)
	r.expect(`
		admin: ACL SETUSER eve on nopass +@all ~* &news &n* -> OK
		channel: AUTH eve x -> OK
		pattern: AUTH eve x -> OK
		none: AUTH eve x -> OK`)
	channel, pattern, none := r.client("channel"), r.client("pattern"), r.client("none")
	channel.Change(func(s *core.ClientState) { s.Channels = 1 })
	pattern.Change(func(s *core.ClientState) { s.Patterns = 1 })
	r.topics[channel.ID()] = [2][]string{{"news"}, nil}
	r.topics[pattern.ID()] = [2][]string{nil, {"n*"}}
	r.expect(`admin: ACL SETUSER eve +get -> OK`)
	if len(r.Killed()) > 0 {
		t.Errorf("ended are %v", r.Killed())
	}
	r.expect(`admin: ACL SETUSER eve resetchannels &news -> OK`)
	if !slices.Equal(r.Killed(), []uint64{pattern.ID()}) {
		t.Errorf("ended are %v", r.Killed())
	}
	r.Disconnect("pattern", resp.RESP2)
	r.expect(`admin: ACL SETUSER eve resetchannels -> OK`)
	if !slices.Contains(r.Killed(), channel.ID()) || slices.Contains(r.Killed(), none.ID()) {
		t.Errorf("ended are %v", r.Killed())
	}
}

// Who waits with what it may not do any more is told so, and ACL LOG, too.
func TestWhoWaitsFollows(t *testing.T) {
	r := newRig(t)
	r.expect(`
		admin: ACL SETUSER eve on nopass +@all ~a -> OK
		eve: AUTH eve x -> OK`)
	r.waits[r.client("eve").ID()] = []string{"BLPOP", "a", "0"}
	r.expect(`
		admin: ACL SETUSER eve ~b -> OK
		admin: ACL LOG -> []
		admin: ACL SETUSER eve resetkeys ~b -> OK`)
	if kept := r.do("admin", "ACL LOG"); !strings.HasPrefix(kept, "[[count 1 reason key context toplevel object a username eve ") {
		t.Errorf("kept is %s", kept)
	}
}

// The password of the settings counts until the cluster decides about the user
// default; CONFIG SET requirepass and ACL SETUSER default are one thing.
func TestPasswordOfTheDefaultUser(t *testing.T) {
	r := &rig{t: t, password: "sesame"}
	if err := r.Reset(); err != nil {
		t.Fatal(err)
	}
	const noAuth, wrong = "NOAUTH Authentication required.", "WRONGPASS invalid username-password pair or user is disabled."
	r.expect(`
		a: PING -> ` + noAuth + `
		a: AUTH other -> ` + wrong + `
		a: AUTH sesame -> OK
		a: ACL SETUSER eve on >x +@all -> OK
		b: PING -> ` + noAuth + `
		b: AUTH sesame -> OK`)
	if got := r.setPassword("second"); got.Str != "OK" {
		t.Error(got)
	}
	r.expect(`
		c: AUTH sesame -> ` + wrong + `
		c: AUTH second -> OK
		a: ACL SETUSER default >third -> OK
		d: AUTH default third -> OK
		e: AUTH second -> OK
		a: ACL SETUSER default off -> OK
		f: AUTH second -> ` + wrong + `
		f: PING -> ` + noAuth + `
		a: ACL SETUSER default on nopass -> OK
		f: PING -> PONG`)
	if got := r.setPassword("fourth"); got.Str != "OK" || r.users.Open() {
		t.Error(got)
	}
	if got := r.setPassword(""); got.Str != "OK" || !r.users.Open() {
		t.Error(got)
	}
}

// Nothing of a password is in the log or in what is shown.
func TestPasswordsAreHashes(t *testing.T) {
	r := newRig(t)
	var said []string
	r.decide = func(args []string) resp.Reply {
		said = append(said, args...)
		return r.Apply(args)
	}
	r.expect(`
		a: ACL SETUSER eve on >sesame >second <second -> OK
		a: ACL SETUSER default >sesame -> OK`)
	r.setPassword("sesame")
	shown := strings.Join(said, " ") + r.do("a", "ACL LIST") + r.do("a", "ACL GETUSER eve")
	if strings.Contains(shown, "sesame") || strings.Contains(shown, "second") {
		t.Errorf("a password is in %s", shown)
	}
}

// A login that would be refused first hears of what others have decided.
func TestLoginRefreshes(t *testing.T) {
	r := newRig(t)
	elsewhere := Decided{Index: 9, Users: map[string]string{"eve": "on #" + aclstate.HashPassword("x") + " +get"}}
	r.users.cfg.Refresh = func() { r.users.Adopt(elsewhere) }
	r.expect(`
		a: AUTH eve x -> OK
		b: AUTH eve y -> WRONGPASS invalid username-password pair or user is disabled.`)
	if s := r.users.Stats(); s.Auth != 1 {
		t.Errorf("%+v", s)
	}
}

// Of two changes at a time the second is judged anew, by what the first has made.
func TestChangesAtTheSameTime(t *testing.T) {
	r := newRig(t)
	r.expect(`a: ACL SETUSER eve +get -> OK`)
	raced := false
	r.decide = func(args []string) resp.Reply {
		if !raced {
			raced = true
			r.expect(`b: ACL SETUSER eve +set ~k -> OK`)
		}
		return r.Apply(args)
	}
	r.expect(`a: ACL SETUSER eve -get ~j -> OK`)
	if got := r.users.find("eve").String(); got != "off sanitize-payload ~k ~j resetchannels -@all +set -get" {
		t.Errorf("eve is %s", got)
	}
	r.decide = func(args []string) resp.Reply { return resp.Int(0) }
	if got := r.do("a", "ACL SETUSER eve off"); !strings.HasPrefix(got, "ERR the users are being changed") {
		t.Error(got)
	}
}

// What the cluster has decided is in the state, out of reach of clients, and can be
// read back after a snapshot; older news does not replace it.
func TestUsersAreState(t *testing.T) {
	r := newRig(t)
	r.expect(`
		a: ACL SETUSER eve on >x +get ~k (+set %W~j) -> OK
		a: FLUSHALL -> OK`)
	if got := r.do("a", "coordd.acl.get"); !strings.HasPrefix(got, "ERR unknown command") {
		t.Errorf("a client read them: %s", got)
	}
	read := decided.ParseUsers(r.Engine.View(0, 0, 0, r.Table.Lookup(logcmd.ACLGet), []string{logcmd.ACLGet}))
	if read.Index != 1 || len(read.Users) != 1 {
		t.Errorf("the state holds %v", read)
	}
	fresh := newRig(t)
	fresh.users.Adopt(read)
	if a, b := fresh.users.find("eve"), r.users.find("eve"); a == nil || a.String() != b.String() {
		t.Errorf("another node has %v, want %v", a, b)
	}
	fresh.users.Adopt(Decided{Index: 0})
	if !fresh.users.Has("eve") {
		t.Error("older news counted")
	}
	fresh.users.Adopt(Decided{Index: 7, Users: map[string]string{"new": "on +of-a-newer-version +get +@category-to-come"}})
	if u := fresh.users.find("new"); u == nil || fresh.users.Has("eve") || u.Authorizer().Rules() != "resetchannels -@all +get" {
		t.Errorf("what a newer version knows: %v", u)
	}
}

// An entry that no session makes is answered, not obeyed.
func TestBrokenEntries(t *testing.T) {
	r := newRig(t)
	for _, args := range [][]string{{PutName, "0", "x", "on", "y"}, {PutName, "x", "eve", "on"}, {PutName, "7", "eve", "on"}} {
		if got := r.Apply(args); got.Int != 0 || r.users.Has("eve") {
			t.Errorf("%q: %v", args, got)
		}
	}
}

// Refusals of one kind within a minute are one entry, the newest first.
func TestLog(t *testing.T) {
	r := newRig(t)
	r.expect(`
		a: ACL SETUSER eve on nopass +get +acl|log ~k -> OK
		e: AUTH eve x -> OK
		e: SET k 1 -> NOPERM User eve has no permissions to run the 'set' command
		e: GET x -> NOPERM No permissions to access a key
		e: SET k 2 -> NOPERM User eve has no permissions to run the 'set' command`)
	r.Advance(61_000)
	r.expect(`
		e: GET x -> NOPERM No permissions to access a key
		b: AUTH nobody y -> WRONGPASS invalid username-password pair or user is disabled.`)
	var got []string
	for _, row := range r.users.log.show(r.Now(), 10).Elems {
		f := row.Elems
		got = append(got, strings.Join([]string{strconv.FormatInt(f[1].Int, 10), f[3].Str, f[5].Str, f[7].Str, f[9].Str, strconv.FormatInt(f[15].Int, 10), strconv.FormatFloat(f[11].Float, 'f', -1, 64)}, " "))
		if !strings.Contains(f[13].Str, " user=") || len(f) != 20 {
			t.Errorf("an entry is %v", f)
		}
	}
	want := []string{"1 auth toplevel AUTH nobody 3 0", "1 key toplevel x eve 2 0", "2 command toplevel set eve 0 61", "1 key toplevel x eve 1 61"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("ACL LOG is\n%q, want\n%q", got, want)
	}
	if s := r.users.Stats(); s != (Stats{Auth: 1, Command: 2, Key: 2}) {
		t.Errorf("%+v", s)
	}
	for i := range 200 {
		r.users.log.add(r.Now(), refusal{"key", topLevel, strconv.Itoa(i), "eve"}, "", 128)
	}
	if n := len(r.users.log.show(r.Now(), 1000).Elems); n != 128 {
		t.Errorf("%d entries are kept", n)
	}
	r.users.log.add(r.Now().Add(time.Hour), refusal{"key", topLevel, "x", "eve"}, "", 0)
	if n := len(r.users.log.show(r.Now(), 1000).Elems); n != 0 {
		t.Errorf("%d entries are kept of none", n)
	}
}

// The command that FENCE carries out is judged as if it stood alone, and its keys
// for what it does with them.
func TestFencedCommands(t *testing.T) {
	r := newRig(t)
	r.expect(`
		a: ACL SETUSER eve on nopass +fence +set +incr %W~* -> OK
		e: AUTH eve x -> OK
		a: LOCK n me 60000 -> 1
		e: FENCE n 1 SET k v -> OK
		e: FENCE n 1 DEL k -> NOPERM User eve has no permissions to run the 'del' command
		e: FENCE n 1 INCR k -> NOPERM No permissions to access a key
		a: ACL SETUSER eve -fence -> OK
		e: FENCE n 1 SET k v -> NOPERM User eve has no permissions to run the 'fence' command`)
}

// Who lets a queue give items up must be allowed to write to the list where they go.
func TestListOfTheDead(t *testing.T) {
	r := newRig(t)
	r.expect(`
		a: ACL SETUSER eve on nopass +@list %RW~jobs %R~{jobs}:dead -> OK
		e: AUTH eve x -> OK
		e: RESERVE jobs maxtries PX 5 -> nil
		e: RESERVE jobs w PX 5 MAXTRIES 3 -> NOPERM No permissions to access a key
		e: RESERVE jobs w maxtries 3 PX 5 -> NOPERM No permissions to access a key
		a: ACL DRYRUN eve RESERVE jobs w PX 5 MAXTRIES 3 -> User eve has no permissions to access the '{jobs}:dead' key
		a: ACL SETUSER eve %W~{jobs}:dead -> OK
		e: RESERVE jobs w PX 5 MAXTRIES 3 -> nil`)
}

// A later rule about a command takes back what first arguments were allowed.
func TestFirstArguments(t *testing.T) {
	r := newRig(t)
	r.expect(`
		a: ACL SETUSER eve on nopass +select|0 -> OK
		e: AUTH eve x -> OK
		e: SELECT 0 -> OK
		a: ACL SETUSER eve -select -> OK
		e: SELECT 0 -> NOPERM User eve has no permissions to run the 'select' command
		a: ACL SETUSER eve +@connection +select|0 -@connection -> OK
		e: SELECT 0 -> NOPERM User eve has no permissions to run the 'select' command`)
	for _, text := range []string{"off sanitize-payload %RW~* ~a resetchannels -@all", "off sanitize-payload ~a %RW~* resetchannels -@all"} {
		if got := aclstate.Parse(r.users.commandIndex(), "eve", text).String(); got != text {
			t.Errorf("%s is made again as %s", text, got)
		}
	}
}

// A program is judged by the rules that came with it, whatever they are by now, and
// the node that it came from keeps note of what was refused.
func TestPrograms(t *testing.T) {
	r := newRig(t)
	var seen []string
	program := core.Group{Name: "scripting", Specs: []core.Spec{{Name: "eval", Arity: -2, Flags: core.Write, Since: "2.6.0", Summary: "Stands for a program.", Data: func(tx *store.Tx, args []string) resp.Reply {
		caller, ok := tx.Caller().(commands.Caller)
		if !ok {
			return resp.Simple("unjudged")
		}
		spec, _ := r.Table.Resolve(args[1:])
		why, ok := caller.Judge(spec, args[1:])
		if ok {
			return resp.OK
		}
		caller.Refused(tx, why)
		seen = append(seen, why.Object)
		return resp.Error(why.Error(caller.Name()))
	}}}}
	r.Start(testnode.Config{Commands: append(r.users.Groups(), r.others(), program), Users: r.users})
	r.Engine.Observe(r.users.Effects)
	as := func(origin, rules string, args ...string) resp.Reply {
		return r.Apply(append([]string{commands.AsName, "eve", rules, origin, "1"}, args...))
	}
	if got := as("start", "~k resetchannels -@all +get", "EVAL", "GET", "k"); got.Str != "OK" {
		t.Error(got)
	}
	for _, origin := range []string{"start", "another", "start"} {
		if got := as(origin, "~k resetchannels -@all +get", "EVAL", "GET", "secret"); got.Str != "NOPERM No permissions to access a key" {
			t.Error(got)
		}
	}
	if got := r.Apply([]string{"EVAL", "GET", "secret"}); got.Str != "unjudged" {
		t.Errorf("after it: %v", got)
	}
	rows := r.users.log.show(r.Now(), 10).Elems
	if len(seen) != 3 || len(rows) != 1 || rows[0].Elems[1].Int != 2 || rows[0].Elems[5].Str != "lua" || rows[0].Elems[9].Str != "eve" {
		t.Errorf("kept is %v", rows)
	}
	view := r.Engine.View(0, 0, 0, r.Table.Lookup(commands.AsViewName), []string{commands.AsViewName, "eve", "resetchannels -@all", "start", "1", "EVAL", "GET", "k"})
	if !view.IsError() || r.users.Stats().Command != 1 {
		t.Errorf("a view: %v", view)
	}
	if got := r.Apply([]string{commands.AsName, "eve"}); !got.IsError() {
		t.Error("a broken entry was taken")
	}
}

// A pattern may have blanks that only Unicode takes for such, and permits no more than
// it says, wherever it is read.
func TestForeignBlanksArePartOfAPattern(t *testing.T) {
	const rules = "on nopass sanitize-payload ~*\u00a0x resetchannels &*\u3000x +@all (~*\u0085x resetchannels +get)"
	r := newRig(t)
	r.file = "user eve " + rules + "\n"
	for _, command := range []string{"ACL SETUSER eve " + rules, "ACL LOAD"} {
		if reply, err := r.Do("a", resp.RESP2, strings.Split(command, " ")); err != nil || reply.Str != "OK" {
			t.Fatalf("%s: %v %v", command, reply, err)
		}
		if got := r.users.find("eve").Authorizer().Rules(); got != "~*\u00a0x resetchannels &*\u3000x +@all (~*\u0085x resetchannels -@all +get)" {
			t.Errorf("%s: eve may %q", command, got)
		}
		r.expect(`
			a: ACL DRYRUN eve GET k -> User eve has no permissions to access the 'k' key
			a: ACL DELUSER eve -> 1`)
	}
}

// A file of users is read whole or not at all, and what is written can be read.
func TestFile(t *testing.T) {
	r := newRig(t)
	r.file = "user default on nopass ~* &* +@all\n\n  user eve on >x +get ~k (+set ~j)\n"
	r.expect(`
		a: ACL SETUSER old on nopass +@all -> OK
		o: AUTH old x -> OK
		a: ACL LOAD -> OK
		a: ACL USERS -> [default eve]
		e: AUTH eve x -> OK
		e: GET k -> nil`)
	if len(r.Killed()) != 1 {
		t.Errorf("ended are %v: whose user is gone", r.Killed())
	}
	r.expect(`a: ACL SAVE -> OK`)
	saved := r.file
	if strings.Contains(saved, ">x") || !strings.Contains(saved, "user eve on sanitize-payload #2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881 ~k resetchannels -@all +get (~j resetchannels -@all +set)\n") {
		t.Errorf("saved is %s", saved)
	}
	r.expect(`a: ACL LOAD -> OK`)
	r.file = "nonsense\nuser eve +nosuch <secret frob -nosuch\nuser eve\nuser x (\n"
	got := r.do("a", "ACL LOAD")
	for _, part := range []string{"users.acl:1 should start with user keyword", "users.acl:2: Error in applying operation '+nosuch': Unknown command or category name in ACL. users.acl:2: The password you are trying to remove from the user does not exist. See rule 2 of user 'eve', '<...'. users.acl:2: Error in applying operation '-nosuch'", "Duplicate user 'eve' found on line 3", "users.acl:4: Unmatched parenthesis", "no change to the previously active"} {
		if !strings.Contains(got, part) {
			t.Errorf("%s does not say %s", got, part)
		}
	}
	r.expect(`a: ACL USERS -> [default eve]`)
	if err := r.Reset(); err == nil {
		t.Error("a node starts with a broken file")
	}
	r.file = "user default off\nuser eve on >x +@all ~* &*\n"
	if err := r.Reset(); err != nil {
		t.Fatal(err)
	}
	r.expect(`
		a: PING -> NOAUTH Authentication required.
		a: AUTH eve x -> OK
		a: ACL SETUSER more -> OK
		a: ACL USERS -> [default eve more]
		b: PING -> NOAUTH Authentication required.`)
}

// The user without a name is in a file as in Redis: behind two blanks.
func TestNamelessUserInAFile(t *testing.T) {
	r := newRig(t)
	r.file = "\n"
	if reply, err := r.Do("a", resp.RESP2, []string{"ACL", "SETUSER", "", "on", "nopass", "+get"}); err != nil || reply.Str != "OK" {
		t.Fatal(reply, err)
	}
	before := r.do("a", "ACL LIST")
	r.expect(`
		a: ACL SAVE -> OK
		a: ACL LOAD -> OK`)
	if after := r.do("a", "ACL LIST"); after != before {
		t.Errorf("%s was read again as %s", before, after)
	}
}

// Who was removed on another node, and was let in by one that did not know it, does not
// bring itself back.
func TestTheRemovedDecideNothing(t *testing.T) {
	for _, command := range []string{"ACL SETUSER eve on nopass +@all", "ACL DELUSER bob", "CONFIG SET requirepass x", "ACL LOAD"} {
		r := newRig(t)
		r.file = "user default on nopass ~* &* +@all\nuser eve on nopass +@all\n"
		r.expect(`
			admin: ACL SETUSER eve on nopass +@all ~* &* -> OK
			admin: ACL SETUSER bob -> OK
			eve: AUTH eve x -> OK`)
		r.decide = func(args []string) resp.Reply {
			r.decide = nil
			r.expect(`admin: ACL DELUSER eve -> 1`)
			return r.Apply(args)
		}
		eve, args := r.client("eve"), strings.Fields(command)
		reply := r.users.SetPassword(eve, args, "x")
		if args[0] == "ACL" {
			reply = r.Run(eve, args)
		}
		if !strings.HasPrefix(reply.Str, "NOPERM User eve has no permissions to run the") {
			t.Errorf("%s: %v", command, reply)
		}
		r.expect(`admin: ACL USERS -> [bob default]`)
	}
}

// A Config with a hole in it is refused.
func TestConfigIsChecked(t *testing.T) {
	if _, err := New(Config{}); err == nil {
		t.Error("an incomplete Config was accepted")
	}
}

func TestFileErrorsNameTheRuleButNoPassword(t *testing.T) {
	for rules, want := range map[string]string{
		"on  allkeys ~app:*":  "See rule 3 of user 'eve', '~app:*'.",
		"%X~key":              "See rule 1 of user 'eve', '%X~key'.",
		"on (+get nonsense)":  "See rule 2 of user 'eve', '(+get nonsense)'.",
		"#secret":             "See rule 1 of user 'eve', '#...'.",
		"on (+get >secret)":   "See rule 2 of user 'eve', which may hold a password.",
		"on >top secret ~a:*": "See rule 3 of user 'eve', which may hold a password.",
	} {
		r := newRig(t)
		r.file = "user eve " + rules + "\n"
		if got := r.do("a", "ACL LOAD"); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %s, want %s", rules, got, want)
		}
	}
}
