package acl

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	aclstate "coordd/commands/state/acl"
	"coordd/commands/transcript"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// Random rules are taken, or refused, as a real Redis does, and permit the same; from
// Redis 7.2 on, which keeps them as they were given, they are shown alike, too. Every
// user is made anew of its own text on the way.
func TestRulesAgainstRedis(t *testing.T) {
	redis, ok := transcript.RedisPlayer(t)
	if !ok {
		return
	}
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("COORDD_ACL_SEED"); text != "" {
		seed, _ = strconv.ParseUint(text, 10, 64)
	}
	t.Logf("COORDD_ACL_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 1))
	r := newRig(t)
	info, err := redis.Do("", resp.RESP2, []string{"INFO", "server"})
	if err != nil {
		t.Fatal(err)
	}
	keeps := !strings.Contains(info.Str, "redis_version:7.0.")
	for user := range 150 {
		name := "user" + strconv.Itoa(user)
		same(t, r, redis, []string{"ACL", "SETUSER", name})
		for range 1 + random.IntN(4) {
			args := []string{"ACL", "SETUSER", name}
			for range random.IntN(5) {
				args = append(args, someRules[random.IntN(len(someRules))])
			}
			same(t, r, redis, args)
			if keeps {
				shownAlike(t, r, redis, name)
			}
		}
		for _, words := range someCommands {
			same(t, r, redis, append([]string{"ACL", "DRYRUN", name}, strings.Fields(words)...))
		}
		again := aclstate.Parse(r.users.commandIndex(), name, r.users.find(name).String())
		if a, b := again.String(), r.users.find(name).String(); a != b {
			t.Errorf("%s is made again as %s", b, a)
		}
		for _, words := range someCommands {
			sameAgain(t, r, name, again, strings.Fields(words))
		}
		if t.Failed() {
			t.Fatalf("user %s", lineOf(r.users.find(name)))
		}
	}
}

var someRules = []string{
	"+@all", "-@all", "allcommands", "nocommands", "+@read", "-@read", "+@write", "-@write", "+@string", "-@fast", "+@pubsub", "-@dangerous", "+@keyspace",
	"+@nosuch", "+get", "-get", "+set", "-set", "+GET", "+nosuch", "+config", "-config", "+config|get", "-config|get", "+config|set", "+config|nosuch",
	"+select|0", "+select|1", "+select|0", "+select", "-select", "+get|k", "-replicaof", "+psync", "+latency|graph", "+object", "-object|encoding", "+object|encoding",
	"~*", "allkeys", "resetkeys", "~a*", "~k[12]", "%R~a*", "%W~a*", "%RW~b", "%R~*", "%W~*", "%W~k?", "%~", "~",
	"&*", "allchannels", "resetchannels", "&n*", "&news", "&",
	"on", "off", ">p", "<p", "nopass", "resetpass", "reset", "clearselectors", "sanitize-payload", "skip-sanitize-payload", "", "x", "#00",
	"(+get ~a*)", "(+@all ~k1 &n*)", "(+set %W~* -get)", "(%R~b", "+@read)", "(+select|0 allkeys)", "(+@all ~* &*)", "(x)", "()",
}

var someCommands = []string{
	"get k1", "get a1", "get b", "set a1 v", "set b v get", "set k1 v", "mget a1 a2 k1", "del a1", "exists k2", "append k2 x", "copy a1 k1", "copy k1 b",
	"rename a1 b", "sort a1 by x* get #", "sort a1 by nosort", "sort_ro a1 get x", "bitfield a1 get u8 0", "bitfield a1 set u8 0 1", "sinterstore b a1 a2",
	"config get x", "config set x y", "select 0", "select 1", "object encoding a1", "publish news x", "publish other x", "subscribe news n2", "subscribe news other",
	"psubscribe n*", "psubscribe news", "spublish news x", "ssubscribe x", "unsubscribe x", "auth x y", "ping", "flushall", "keys *", "nosuch", "get",
}

// same sends both the same and compares the replies.
func same(t *testing.T, r *rig, redis transcript.Player, args []string) {
	t.Helper()
	ours, err := r.Do("", resp.RESP2, args)
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := redis.Do("", resp.RESP2, args)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(theirs.Str, "This user has no", "User "+args[2]+" has no", 1) // since 7.2
	if ours.Str != text {
		t.Errorf("%q:\n%s, in Redis\n%s", args, ours.Str, text)
	}
}

// shownAlike compares what ACL GETUSER tells.
func shownAlike(t *testing.T, r *rig, redis transcript.Player, name string) {
	t.Helper()
	theirs, err := redis.Do("", resp.RESP2, []string{"ACL", "GETUSER", name})
	if err != nil {
		t.Fatal(err)
	}
	ours := r.do("", "ACL GETUSER "+name)
	ours = strings.ReplaceAll(ours, "%RW~*", "~*") // there it looks like allkeys, and is not
	if want := testnode.Text(theirs); ours != want {
		t.Errorf("%s is shown as\n%s, in Redis\n%s", name, ours, want)
	}
}

// sameAgain compares what two makings of a user may do.
func sameAgain(t *testing.T, r *rig, name string, again *aclstate.User, words []string) {
	t.Helper()
	spec, _ := r.Table.Resolve(words)
	was := r.users.find(name)
	if (again.Authorizer() == nil) != (was.Authorizer() == nil) {
		t.Errorf("%s is restricted or not", was)
	}
	if spec == nil || was.Authorizer() == nil || again.Authorizer() == nil {
		return
	}
	a, okA := was.Authorizer().Judge(spec, words)
	b, okB := again.Authorizer().Judge(spec, words)
	if a != b || okA != okB {
		t.Errorf("%q: %v of %s, made again %v", words, a, was, b)
	}
}
