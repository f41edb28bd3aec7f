package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/integration/cluster"
)

// login opens a connection of a user.
func login(t testing.TB, n *cluster.Node, user, password string) *cluster.Client {
	t.Helper()
	c := n.Dial(t)
	wants(t, c, "OK", "AUTH", user, password)
	return c
}

// wants sends a command and compares the text of its reply, or that it begins so.
func wants(t testing.TB, c *cluster.Client, want string, args ...string) {
	t.Helper()
	if reply, err := c.Do(args...); err != nil || !strings.HasPrefix(reply.Str, want) {
		t.Errorf("%q: %q %v, want %q", args, reply.Str, err, want)
	}
}

// becomes repeats a command until its reply begins so: a change made on another
// node holds here from when this one applies it.
func becomes(t testing.TB, c *cluster.Client, want string, args ...string) {
	t.Helper()
	cluster.Poll(t, cluster.ReadyWithin, want, func() error {
		if reply, err := c.Do(args...); err != nil || !strings.HasPrefix(reply.Str, want) {
			return fmt.Errorf("%q: %q %v", args, reply.Str, err)
		}
		return nil
	})
}

// lockedOut waits until a password lets nobody in. A node that is behind ends the
// connections that it let in meanwhile.
func lockedOut(t testing.TB, n *cluster.Node, user, password string) {
	t.Helper()
	cluster.Poll(t, cluster.ReadyWithin, wrongPass, func() error {
		if reply, err := cluster.Do(n.Addr, "AUTH", user, password); err != nil || reply.Str != wrongPass {
			return fmt.Errorf("%s: %q %v", user, reply.Str, err)
		}
		return nil
	})
}

// ends waits until a connection has been closed by the node.
func ends(t testing.TB, c *cluster.Client) {
	t.Helper()
	c.Timeout = cluster.ReadyWithin
	for {
		if reply, err := c.Receive(); err != nil {
			if os.IsTimeout(err) {
				t.Errorf("the connection is still open")
			}
			return
		} else if len(reply.Elems) == 0 {
			t.Fatalf("instead of the end: %+v", reply)
		}
	}
}

// id is the number of a connection.
func id(t testing.TB, c *cluster.Client) string {
	t.Helper()
	reply, err := c.Do("CLIENT", "ID")
	if err != nil {
		t.Fatal(err)
	}
	return strconv.FormatInt(reply.Int, 10)
}

const (
	noPermKey = "NOPERM No permissions to access a key"
	wrongPass = "WRONGPASS invalid username-password pair or user is disabled."
)

// A user who is made on one node can log in on every node as soon as that is
// answered, and is judged on all of them; also after all have been killed, the log
// has been cut, and another leads.
func TestUsersOfTheCluster(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t), Args: []string{"--snapshot-entries", "50"}})
	one := c.Nodes[0]
	for round := range 20 {
		user := fmt.Sprint("user", round)
		one.Do(t, "ACL", "SETUSER", user, "on", ">sesame", "~k*", "+@read", "+@write", "+@connection")
		for _, n := range c.Nodes {
			client := login(t, n, user, "sesame")
			wants(t, client, "OK", "SET", "k1", "v")
			wants(t, client, noPermKey, "SET", "other", "v")
			wants(t, client, "NOPERM User "+user+" has no permissions to run the 'acl|whoami' command", "ACL", "WHOAMI")
		}
	}
	for range 200 {
		one.Do(t, "INCR", "n")
	}
	c.KillAll(t)
	c.StartAll(t)
	for _, n := range c.Nodes {
		client := login(t, n, "user7", "sesame")
		wants(t, client, "v", "GET", "k1")
		wants(t, client, noPermKey, "GET", "n")
		wants(t, n.Dial(t), wrongPass, "AUTH", "user7", "other")
	}
	leader := c.Leader(t)
	leader.Kill(t)
	rest := c.Others(leader)
	rest[0].Do(t, "ACL", "DELUSER", "user7")
	rest[0].Do(t, "FLUSHALL")
	for _, n := range rest {
		lockedOut(t, n, "user7", "sesame")
		login(t, n, "user8", "sesame")
	}
	leader.Start(t)
	leader.WaitReady(t)
	lockedOut(t, leader, "user7", "sesame")
	c.RequireEqual(t, 1)
}

// What is changed on one node holds for connections on the others: what they may
// do, in transactions too, what they listen to, and whether they are anybody.
func TestConnectionsFollowTheirUsers(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t)})
	admin, other := c.Nodes[0].Dial(t), c.Nodes[1]
	wants(t, admin, "OK", "ACL", "SETUSER", "eve", "on", ">x", "~k*", "&news", "&n*", "+@all")
	eve, queues := login(t, other, "eve", "x"), login(t, other, "eve", "x")
	wants(t, queues, "OK", "MULTI")
	wants(t, queues, "QUEUED", "SET", "k1", "1")
	wants(t, queues, "QUEUED", "PING")
	wants(t, admin, "OK", "ACL", "SETUSER", "eve", "-ping")
	becomes(t, eve, "NOPERM User eve has no permissions to run the 'ping' command", "PING")
	reply, err := queues.Do("EXEC")
	if err != nil || len(reply.Elems) != 2 || reply.Elems[0].Str != "OK" || !strings.HasPrefix(reply.Elems[1].Str, "NOPERM ACLs rules changed") {
		t.Errorf("EXEC: %+v %v", reply, err)
	}
	listens, patterns := login(t, other, "eve", "x"), login(t, other, "eve", "x")
	if _, err := listens.Do("SUBSCRIBE", "news"); err != nil {
		t.Fatal(err)
	}
	if _, err := patterns.Do("PSUBSCRIBE", "n*"); err != nil {
		t.Fatal(err)
	}
	wants(t, admin, "OK", "ACL", "SETUSER", "eve", "resetchannels", "&news")
	ends(t, patterns)
	if reply, err := admin.Do("PUBLISH", "news", "still"); err != nil || reply.Int < 1 {
		t.Errorf("PUBLISH: %+v %v", reply, err)
	}
	if got := next(t, listens, "news"); got != "still" {
		t.Errorf("got %q", got)
	}
	wants(t, admin, "OK", "ACL", "SETUSER", "eve", "resetchannels")
	ends(t, listens)
	killed := login(t, other, "eve", "x")
	cluster.Poll(t, cluster.ReadyWithin, "three connections", func() error { // what has ended is in the list for a moment
		if list := other.Do(t, "CLIENT", "LIST").Str; strings.Count(list, " user=eve ") != 3 {
			return errors.New(list)
		}
		return nil
	})
	if reply := other.Do(t, "CLIENT", "KILL", "USER", "eve", "ID", id(t, killed)); reply.Int != 1 {
		t.Errorf("CLIENT KILL: %+v", reply)
	}
	ends(t, killed)
	waits := login(t, other, "eve", "x")
	if err := waits.Send("BLPOP", "kq", "0"); err != nil {
		t.Fatal(err)
	}
	wants(t, admin, "OK", "ACL", "SETUSER", "eve", "resetkeys", "~other")
	if reply, err := waits.Receive(); err != nil || reply.Str != noPermKey {
		t.Errorf("who waits for a key that was taken away: %+v %v", reply, err)
	}
	if err := waits.Send("BLPOP", "other", "0"); err != nil {
		t.Fatal(err)
	}
	if reply, err := admin.Do("ACL", "DELUSER", "eve"); err != nil || reply.Int != 1 {
		t.Errorf("DELUSER: %+v %v", reply, err)
	}
	ends(t, waits)
	ends(t, eve)
}

// Who was removed while a node was paused can do nothing there when it goes on, least of
// all make itself a user again: what it has sent waits until the node knows.
func TestTheRemovedAtANodeThatWasAway(t *testing.T) {
	slow(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t)})
	leader := c.Leader(t)
	admin, away := leader.Dial(t), c.Others(leader)[0]
	for _, command := range []string{"SET k evil", "GET k", "EVAL return(redis.call('get','k')) 0", "BLPOP list 1", "ACL SETUSER eve on nopass ~* &* +@all", "CONFIG SET requirepass evil", "CONFIG SET maxmemory 1"} {
		wants(t, admin, "OK", "ACL", "SETUSER", "eve", "on", ">x", "~*", "&*", "+@all")
		eve := login(t, away, "eve", "x")
		away.Pause(t)
		leader.Do(t, "ACL", "DELUSER", "eve")
		wants(t, admin, "OK", "SET", "k", "new")
		leader.Do(t, "DEL", "list")
		leader.Do(t, "RPUSH", "list", "new")
		if err := eve.Send(strings.Fields(command)...); err != nil {
			t.Fatal(err)
		}
		time.Sleep(1100 * time.Millisecond) // a node that was heard of a second ago counts as one that knows
		away.Resume(t)
		if reply, err := eve.Receive(); err == nil && !strings.HasPrefix(reply.Str, "NOPERM") {
			t.Errorf("%s: %+v", command, reply)
		}
		wants(t, admin, "new", "GET", "k")
		if users, left := leader.Do(t, "ACL", "USERS"), leader.Do(t, "LLEN", "list"); len(users.Elems) != 1 || left.Int != 1 {
			t.Errorf("%s: %+v, %+v", command, users, left)
		}
		if settings := leader.Do(t, "CONFIG", "GET", "requirepass", "maxmemory"); fmt.Sprint(settings.Elems[1].Str, settings.Elems[3].Str) != "0" {
			t.Errorf("%s: %+v", command, settings)
		}
	}
}

// Programs are judged by the rules of who runs them, the same on every node; the
// node that was asked keeps note of what it refused.
func TestProgramsAreJudged(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t)})
	c.Nodes[0].Do(t, "ACL", "SETUSER", "eve", "on", ">x", "~k*", "+eval", "+eval_ro", "+fcall", "+fence", "+get", "+set", "+multi", "+exec", "+publish", "&news")
	c.Nodes[0].Do(t, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('peek', function(keys) return redis.call('get', 'secret') end)")
	c.Nodes[0].Do(t, "SET", "secret", "hidden")
	token := strconv.FormatInt(c.Nodes[0].Do(t, "LOCK", "k", "eve", "600000").Int, 10)
	asked := c.Nodes[1]
	eve := login(t, asked, "eve", "x")
	const failed = "ERR ACL failure in script: "
	for _, step := range []struct {
		want string
		args []string
	}{
		{"v", []string{"EVAL", "redis.call('set', KEYS[1], 'v') return redis.call('get', KEYS[1])", "1", "k1"}},
		{failed + "No permissions to access a key", []string{"EVAL", "redis.call('set', 'k2', 'stays') return redis.call('get', 'secret')", "0"}},
		{"stays", []string{"GET", "k2"}},
		{noPermKey, []string{"EVAL", "return 1", "1", "secret"}},
		{failed + "User eve has no permissions to run the 'del' command", []string{"EVAL", "return redis.pcall('del', 'k1')", "0"}},
		{failed + "No permissions to access a channel", []string{"EVAL", "return redis.pcall('publish', 'other', 'x')", "0"}},
		{failed + "No permissions to access a key", []string{"EVAL_RO", "return redis.call('get', 'secret')", "0"}},
		{failed + "No permissions to access a key", []string{"FCALL", "peek", "0"}},
		{failed + "No permissions to access a key", []string{"FENCE", "k", token, "EVAL", "return redis.call('get', 'secret')", "0"}},
		{"NOPERM User eve has no permissions to run the 'del' command", []string{"FENCE", "k", token, "DEL", "k1"}},
	} {
		wants(t, eve, step.want, step.args...)
	}
	wants(t, eve, "OK", "MULTI")
	wants(t, eve, "QUEUED", "EVAL", "return redis.call('get', 'secret')", "0")
	if reply, err := eve.Do("EXEC"); err != nil || len(reply.Elems) != 1 || !strings.HasPrefix(reply.Elems[0].Str, failed) {
		t.Errorf("EXEC: %+v %v", reply, err)
	}
	c.RequireEqual(t, 1)
	if reply := c.Nodes[0].Do(t, "ACL", "LOG"); len(reply.Elems) != 0 {
		t.Errorf("another node keeps note of %+v", reply)
	}
	kept := map[string]int64{}
	for _, e := range asked.Do(t, "ACL", "LOG").Elems {
		kept[e.Elems[3].Str+" "+e.Elems[5].Str+" "+e.Elems[7].Str] = e.Elems[1].Int
		if !strings.Contains(e.Elems[13].Str, "user=eve") {
			t.Errorf("the client is %s", e.Elems[13].Str)
		}
	}
	want := map[string]int64{"key lua secret": 5, "command lua del": 1, "channel lua other": 1, "key toplevel secret": 1, "command toplevel del": 1}
	if fmt.Sprint(kept) != fmt.Sprint(want) {
		t.Errorf("kept is %v, want %v", kept, want)
	}
	c.KillAll(t) // entries that are applied once more are not noted once more
	c.StartAll(t)
	for _, n := range c.Nodes {
		if reply := n.Do(t, "ACL", "LOG"); len(reply.Elems) != 0 {
			t.Errorf("%s keeps note of %+v", n.Name, reply)
		}
	}
}

// Of a password nothing is to be found: not in what a node shows, not in its log,
// not in its files.
func TestPasswordsAreKeptNowhere(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t), Args: []string{"--log-level", "debug", "--slowlog-log-slower-than", "0"}})
	const secret = "open-sesame"
	n := c.Nodes[0]
	monitor := n.Dial(t)
	wants(t, monitor, "OK", "MONITOR")
	client := n.Dial(t)
	wants(t, client, "OK", "ACL", "SETUSER", "eve", "on", ">"+secret, "+@all", "~*", "&*")
	wants(t, client, "OK", "CONFIG", "SET", "requirepass", secret)
	wants(t, client, "OK", "AUTH", secret)
	wants(t, client, "OK", "AUTH", "eve", secret)
	wants(t, client, wrongPass, "AUTH", "nobody", secret)
	if _, err := client.Do("HELLO", "3", "AUTH", "eve", secret); err != nil {
		t.Fatal(err)
	}
	shown := ""
	for _, command := range []string{"SLOWLOG GET 100", "ACL LIST", "ACL LOG", "ACL GETUSER eve", "CONFIG GET *", "INFO everything", "CLIENT LIST"} {
		reply, err := client.Do(strings.Fields(command)...)
		if err != nil {
			t.Fatal(err)
		}
		shown += fmt.Sprintln(command, reply)
	}
	wants(t, client, "end", "ECHO", "end")
	for seen := ""; !strings.Contains(seen, `"end"`); shown += seen {
		reply, err := monitor.Receive()
		if err != nil {
			t.Fatal(err)
		}
		seen = reply.Str
	}
	wants(t, client, "OK", "CONFIG", "SET", "requirepass", "")
	for _, node := range c.Nodes {
		shown += node.Log()
	}
	if strings.Contains(shown, secret) {
		t.Errorf("shown is %s", shown)
	}
	for _, node := range c.Nodes {
		err := filepath.WalkDir(node.Dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			if bytes.Contains(content, []byte(secret)) {
				t.Errorf("%s holds it", path)
			}
			return err
		})
		if err != nil && !os.IsNotExist(err) { // files come and go
			t.Fatal(err)
		}
	}
}
