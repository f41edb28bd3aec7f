package upgrade

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// samples has every kind of state, with the commands that create and read it.
// Semicolons separate commands, and % stands for the dataset's name.
var samples = []struct{ write, read string }{
	{"SET %:string text; APPEND %:string more; INCRBYFLOAT %:float 1.25", "MGET %:string %:float"},
	{"SETBIT %:bits 100 1", "GET %:bits"},
	{"RPUSH %:list a b c; LPOP %:list", "LRANGE %:list 0 -1"},
	{"SADD %:set a b c d e f; SPOP %:set 2", "SMISMEMBER %:set a b c d e f"},
	{"ZADD %:zset 1.5 a -inf b", "ZRANGE %:zset 0 -1 WITHSCORES"},
	{"HSET %:hash a 1 b 2; EXPIREMEMBER %:hash a 3600", "HMGET %:hash a b"},
	{"PFADD %:hll a b c", "PFCOUNT %:hll"},
	{"GEOADD %:geo 10.75 59.91 oslo", "GEOPOS %:geo oslo"},
	{"XADD %:stream * a 1; XADD %:stream * b 2; XGROUP CREATE %:stream g 0; XREADGROUP GROUP g c COUNT 1 STREAMS %:stream >",
		"XRANGE %:stream - +; XPENDING %:stream g; XINFO GROUPS %:stream"},
	{"SET %:ttl v EX 3600; SET %:deadline v EXAT 4000000000", "GET %:ttl; PEXPIRETIME %:ttl; PEXPIRETIME %:deadline"},
	{"SELECT 9; SET %:string nine", "SELECT 9; GET %:string"},
	{"MULTI; INCR %:counter; INCR %:counter; EXEC", "GET %:counter"},
	{"EVAL redis.call('SET',KEYS[1],redis.call('TIME')[1]..math.random(1000)) 1 %:script", "GET %:script"},
	{"ZADD %:pool 2 a 1 b 1 c; EXPIREMEMBER %:pool a 3600; PICKMARK %:pool c DOWN; PICK %:pool; PICK %:pool LEAST PX 3600000", "PICKINFO %:pool"},
	{"LOCK %:lock holder 3600000", "LOCKINFO %:lock"},
	{"LOCK %:shared a 3600000 SHARED; LOCK %:shared b 3600000 SHARED", "LOCKINFO %:shared"},
	{"LOCK %:semaphore a 3600000 PERMITS 2", "LOCKINFO %:semaphore"},
	{"LPUSH %:queue a b c", "QUEUEINFO %:queue; LRANGE %:queue 0 -1"},
	{"ACL SETUSER % on >password ~%:* +get", "ACL GETUSER %; AUTH % password; GET %:string"},
}

// samplesSinceV2 has the state that feature version 1 lacks.
var samplesSinceV2 = []struct{ write, read string }{
	{"HSETEX %:fields EX 3600 FIELDS 1 a 1", "HGETALL %:fields"},
	{"XADD %:nacked 1-1 a 1; XGROUP CREATE %:nacked g 0; XREADGROUP GROUP g c STREAMS %:nacked >; XNACK %:nacked g FAIL IDS 1 1-1", "XPENDING %:nacked g"},
}

// samplesSinceV3 has the state that feature version 2 lacks. A repeated write reads its record.
var samplesSinceV3 = []struct{ write, read string }{
	{"ONCE % 1 0 INCR %:once", "ONCE % 1 0 INCR %:once; GET %:once"},
	{"SCHEDULE %:later a DELAY 3600000 EVERY 60000 ID a; SCHEDULE %:later b AT 4000000000000 ID b", "SCHEDULESCAN %:later 0"},
	{"CL.THROTTLE %:rate 5 1 3600", "GET %:rate"},
	{"XADD %:idempotent IDMP p 1 * a 1", "XADD %:idempotent IDMP p 1 * a 1; XLEN %:idempotent"},
	{"MSET {a}% 1 {b}% 2 {c}% 3; ONCE %:across 1 0 RENAME {a}% {d}%", "ONCE %:across 1 0 RENAME {a}% {d}%; MGET {a}% {b}% {c}% {d}%"},
	{"EVAL redis.call('LOCK',KEYS[1],'o',3600000)redis.call('LPUSH',KEYS[2],'j')redis.call('RESERVE',KEYS[2],'w','PX',3600000) 2 {a}%:lock {b}%:queue",
		"LOCKINFO {a}%:lock; QUEUEINFO {b}%:queue"},
}

// samplesSinceV4 has the state that feature version 3 lacks.
var samplesSinceV4 = []struct{ write, read string }{
	{"SCHEDULE %:cron a CRON @yearly TZ Europe/Berlin ID a SKIPIFPENDING", "SCHEDULESCAN %:cron 0"},
	{"SCHEDULE %:skipping a AT 4000000000000 EVERY 60000 SKIPIFPENDING", "SCHEDULESCAN %:skipping 0"},
	{"CL.THROTTLE %:refunded 5 1 3600 3; CL.THROTTLE %:refunded 5 1 3600 -1", "GET %:refunded"},
}

// pipelinesSinceV4 are sent without waiting for replies. With several groups they run as shared
// transactions: the first as a batch of plain commands, the second as a sequence of scripts.
var pipelinesSinceV4 = []struct{ write, read string }{
	{strings.Repeat("INCR {a}%:batch; INCR {b}%:batch;", 8) + "INCR {c}%:batch", "MGET {a}%:batch {b}%:batch {c}%:batch"},
	{strings.Repeat("EVAL redis.call('INCR',KEYS[1])redis.call('INCR',KEYS[2]) 2 {a}%:sequence {b}%:sequence;", 3) + "INCR {c}%:sequence",
		"MGET {a}%:sequence {b}%:sequence {c}%:sequence"},
}

// A dataset records what a cluster at the release's feature version answered about samples. The stored directories
// have it as JSON.
type dataset struct {
	Name    string
	Written time.Time               // before the first write
	Replies map[string][]resp.Reply // by the commands that read them

	HolderToken, StaleToken, ForeignToken, Ticket int64

	Lease string // empty at feature version 1
}

func (b binaries) writeDataset(t *testing.T, n *cluster.Node, name string) *dataset {
	t.Helper()
	d := &dataset{Name: name, Written: time.Now(), Replies: map[string][]resp.Reply{}}
	var reads []string
	n.RequireFeatureVersion(t, b.FeatureVersion)
	all := samples
	if b.FeatureVersion >= features.V2 {
		all = slices.Concat(samples, samplesSinceV2)
		d.Lease = do(t, n, "LEASE GRANT 3600000").Str
		do(t, n, "LEASE DO %s SET %s:leased v", d.Lease, name)
		reads = append(reads, "GET %:leased")
	}
	if b.FeatureVersion >= features.V3 {
		all = slices.Concat(all, samplesSinceV3)
	}
	if b.FeatureVersion >= features.V4 {
		all = slices.Concat(all, samplesSinceV4)
		for _, s := range pipelinesSinceV4 {
			d.pipeline(t, n, s.write)
			reads = append(reads, s.read)
		}
	}
	if b.FeatureVersion >= features.V5 {
		reads = append(reads, d.writeSinceV5(t, n)...)
	}
	if b.FeatureVersion >= features.V6 {
		reads = append(reads, d.writeSinceV6(t, n)...)
	}
	if b.FeatureVersion >= features.V7 {
		reads = append(reads, d.writeSinceV7(t, n)...)
	}
	if b.FeatureVersion >= features.V8 {
		reads = append(reads, d.writeSinceV8(t, n)...)
	}
	if b.FeatureVersion >= features.V9 {
		reads = append(reads, d.writeSinceV9(t, n)...)
	}
	for _, s := range all {
		d.run(t, n, s.write)
		reads = append(reads, s.read)
	}
	n.Do(t, "FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return 7 end)", d.function()))
	sha := n.Do(t, "SCRIPT", "LOAD", fmt.Sprintf("return %q", name)).Str
	d.Ticket = do(t, n, "RESERVE %s:queue worker PX 3600000", name).Elems[0].Int

	d.StaleToken = do(t, n, "LOCK %s:fence first 3600000", name).Int
	d.run(t, n, fmt.Sprint("FENCE %:fence ", d.StaleToken, " SET %:fenced first; UNLOCK %:fence first"))
	d.HolderToken = do(t, n, "LOCK %s:fence second 3600000", name).Int
	d.run(t, n, "UNLOCK %:fence second") // only the fence remembers the token now

	own := do(t, n, "LOCK %s:poisoned holder 3600000", name).Int
	d.ForeignToken = do(t, n, "LOCK %s:other holder 3600000", name).Int
	do(t, n, "FENCE %s:poisoned %d INCR %[1]s:accepted", name, own)
	if b.FeatureVersion == features.V1 { // it accepts another lock's token; that write must survive every replay
		do(t, n, "FENCE %s:poisoned %d INCR %[1]s:accepted", name, d.ForeignToken)
	}

	for _, read := range append(reads, "FCALL "+d.function()+" 0", "EVALSHA "+sha+" 0", "MGET %:fenced %:accepted") {
		d.Replies[read] = d.run(t, n, read)
	}
	return d
}

// function is the name of the dataset's library and of its one function.
func (d *dataset) function() string { return strings.Trim(d.Name, "{}") }

// writeSinceV5 adds the entries and state that feature version 4 lacks, and returns the commands that read them.
func (d *dataset) writeSinceV5(t *testing.T, n *cluster.Node) (reads []string) {
	t.Helper()
	renewed := do(t, n, "LOCK %s:renewed holder 1800000", d.Name).Int
	do(t, n, "LOCK %s:renewed holder 3600000 TOKEN %d EARLY", d.Name, renewed)
	released := do(t, n, "LOCK %s:released holder 3600000", d.Name).Int
	do(t, n, "UNLOCK %s:released holder TOKEN %d", d.Name, released)
	do(t, n, "LEASE RENEW %s EARLY", d.Lease)
	n.Do(t, "SCHEDULE", d.Name+":steps", "a", "CRON", "*/60 22-4/3 29 2 *")
	d.run(t, n, "ZADD %:ranks 1 a 2 b 3 c 4 d; ZREMRANGEBYRANK %:ranks 1 2")
	return []string{"LOCKINFO %:renewed", "EXISTS %:released", "SCHEDULESCAN %:steps 0 SORTED", "ZRANGE %:ranks 0 -1"}
}

// writeSinceV6 is like writeSinceV5, for what feature version 5 lacks.
func (d *dataset) writeSinceV6(t *testing.T, n *cluster.Node) (reads []string) {
	t.Helper()
	token := do(t, n, "LOCK %s:exclusive holder 1800000", d.Name).Int
	do(t, n, "LOCK %s:exclusive holder 3600000 TOKEN %d EXCLUSIVE EARLY", d.Name, token)
	do(t, n, "LEASE DO %s SADD %s:registered member", d.Lease, d.Name)
	do(t, n, "PEXPIREMEMBER %s:registered member 3600000 LEASE %s EARLY", d.Name, d.Lease)
	do(t, n, "RPUSH %s:forced job", d.Name)
	ticket := do(t, n, "RESERVE %s:forced worker PX 3600000", d.Name).Elems[0].Int
	d.run(t, n, fmt.Sprintf("NACK %%:forced %d DELAY 3600000; ACK %%:forced %[1]d FORCE", ticket))
	return []string{"LOCKINFO %:exclusive", "SMEMBERS %:registered", "RESERVEDSCAN %:forced 0"}
}

// writeSinceV7 is like writeSinceV5, for what feature version 6 lacks.
func (d *dataset) writeSinceV7(t *testing.T, n *cluster.Node) (reads []string) {
	t.Helper()
	d.run(t, n, "LPUSH %:failing poison flaky delayed suspect")
	for _, settle := range []string{"DEADLETTER %s ERROR bad", "NACK %s BACK ERROR again", "NACK %s DELAY 3600000 ERROR later", "EXTEND %s ALONE 3600000"} {
		ticket := do(t, n, "RESERVE %s:failing worker PX 3600000 MAXTRIES 5 CONCURRENT BACK", d.Name).Elems[0].Int
		d.run(t, n, fmt.Sprintf(settle, fmt.Sprint("%:failing ", ticket)))
	}
	d.run(t, n, "SADD %:web drained up; POOLDRAIN %:web drained REASON upgrade; POOLFAIL %:web sick refused; POOLCONVERT %:web")
	return []string{"FAILEDSCAN %:failing 0", "DEADSCAN %:failing 0", "RESERVEDSCAN %:failing 0 FULL", "PICKINFO %:web FULL"}
}

// writeSinceV8 is like writeSinceV5, for what feature version 7 lacks.
func (d *dataset) writeSinceV8(t *testing.T, n *cluster.Node) (reads []string) {
	t.Helper()
	d.run(t, n, "QUEUEPUSH %:paused finished postponed ready")
	for _, settle := range []string{"ACK %s", "NACK %s POSTPONE 3600000"} {
		ticket := do(t, n, "RESERVE %s:paused worker PX 3600000", d.Name).Elems[0].Int
		d.run(t, n, fmt.Sprintf(settle, fmt.Sprint("%:paused ", ticket)))
	}
	d.run(t, n, "QUEUEPAUSE %:paused; SADD %:declared sick up; POOLDECLARE %:declared; PICKMARK %:declared sick DOWN REASON refused")
	return []string{"QUEUEINFO %:paused", "RESERVEDSCAN %:paused 0 FULL", "PICKINFO %:declared FULL"}
}

// writeSinceV9 is like writeSinceV5, for what feature version 8 lacks.
func (d *dataset) writeSinceV9(t *testing.T, n *cluster.Node) (reads []string) {
	t.Helper()
	d.run(t, n, "QUEUELIMIT %:limited RATE 5 3600000 CONCURRENCY 3; QUEUEPUSHNX %:limited finished a; QUEUEPUSHNX %:limited retried b")
	for _, settle := range []string{"ACK %s", "NACK %s BACK ERROR again"} {
		ticket := do(t, n, "RESERVE %s:limited worker PX 3600000 CRASHES WITHID", d.Name).Elems[0].Int
		d.run(t, n, fmt.Sprintf(settle, fmt.Sprint("%:limited ", ticket)))
	}
	d.run(t, n, "QUEUEPUSHNX %:limited ready c; RESERVE %:limited worker PX 3600000; QUEUEPAUSE %:limited REASON upgrade PX 3600000")
	return []string{
		"QUEUEPUSHNX %:limited finished again", "QUEUEFIND %:limited retried", "QUEUEFIND %:limited ready",
		"QUEUEINFO %:limited", "RESERVEDSCAN %:limited 0 FULL", "FAILEDSCAN %:limited 0",
	}
}

// parse splits the text of a sample into commands and their arguments.
func (d *dataset) parse(text string) (commands [][]string) {
	for command := range strings.SplitSeq(strings.ReplaceAll(text, "%", d.Name), ";") {
		commands = append(commands, strings.Fields(command))
	}
	return commands
}

// pipeline sends commands in one write, and requires each to succeed.
func (d *dataset) pipeline(t *testing.T, n *cluster.Node, text string) {
	t.Helper()
	c := n.Dial(t)
	defer c.Close()
	commands := d.parse(text)
	var request []byte
	for _, command := range commands {
		request = cluster.AppendCommand(request, command...)
	}
	if err := c.Write(request); err != nil {
		t.Fatal(err)
	}
	for _, command := range commands {
		if reply, err := c.Receive(); err != nil || reply.IsError() {
			t.Fatalf("%s: %s: %q, %v", n.Name, command, reply.Str, err)
		}
	}
}

// run sends commands over one connection and returns the replies without countdowns.
func (d *dataset) run(t *testing.T, n *cluster.Node, commands string) (replies []resp.Reply) {
	t.Helper()
	c := n.Dial(t)
	defer c.Close()
	for _, command := range d.parse(commands) {
		reply, err := c.Do(command...)
		if err != nil || reply.IsError() {
			t.Fatalf("%s: %s: %q, %v", n.Name, command, reply.Str, err)
		}
		maskCountdowns(reply)
		replies = append(replies, reply)
	}
	return replies
}

// maskCountdowns replaces each positive remaining time or age in a reply with 1.
func maskCountdowns(r resp.Reply) {
	for i, e := range r.Elems {
		maskCountdowns(e)
		if i > 0 && slices.Contains([]string{"ttl", "next-ms", "age"}, r.Elems[i-1].Str) {
			r.Elems[i].Int = min(e.Int, 1)
		}
	}
}

// sameReply allows a deadline to differ by a second. Those written at feature version 1 count as relative,
// so their wall time follows the small corrections that a new leader makes to the group's clock.
func sameReply(got, want resp.Reply) bool {
	const earliestDeadline = 1e12 // ms; no other number in a dataset is as large
	if want.Kind == resp.IntKind && want.Int > earliestDeadline {
		return got.Kind == resp.IntKind && max(got.Int-want.Int, want.Int-got.Int) < 1000
	}
	return reflect.DeepEqual(withoutNewFields(got, want), want)
}

// withoutNewFields cuts the fields that a later release has appended to the members of PICKINFO FULL and to jobs.
func withoutNewFields(got, want resp.Reply) resp.Reply {
	if len(got.Elems) > len(want.Elems) && slices.Contains([]string{"health", "id"}, got.Elems[len(want.Elems)].Str) {
		got.Elems = got.Elems[:len(want.Elems)]
	}
	got.Elems = slices.Clone(got.Elems)
	for i := range min(len(got.Elems), len(want.Elems)) {
		got.Elems[i] = withoutNewFields(got.Elems[i], want.Elems[i])
	}
	return got
}

// verify checks that n has the dataset unchanged.
func (d *dataset) verify(t *testing.T, n *cluster.Node) {
	t.Helper()
	for read, want := range d.Replies {
		if got := d.run(t, n, read); !slices.EqualFunc(got, want, sameReply) {
			t.Errorf("%s, dataset %s: %s\n got %v\nwant %v", n.Name, d.Name, read, got, want)
		}
	}
	for _, read := range []string{"PTTL %:ttl", "PTTL %:lock", "PTTL %:pool a", "PTTL %:hash a"} {
		left := time.Duration(d.run(t, n, read)[0].Int) * time.Millisecond
		if left > time.Hour || left < time.Hour-time.Since(d.Written)-time.Second {
			t.Errorf("%s, dataset %s: %s is %v of one hour, after %v", n.Name, d.Name, read, left, time.Since(d.Written))
		}
	}
	d.requireFenced(t, n, d.StaleToken)
}

func (d *dataset) requireFenced(t *testing.T, n *cluster.Node, token int64) {
	t.Helper()
	reply, err := cluster.Do(n.Addr, "FENCE", d.Name+":fence", fmt.Sprint(token), "DEL", d.Name+":fenced")
	if !strings.HasPrefix(reply.Str, "FENCED ") {
		t.Errorf("dataset %s: FENCE with token %d: got %v (%v), want FENCED", d.Name, token, reply, err)
	}
}

// resume uses the dataset's tokens, tickets and lease at the new feature version.
func (d *dataset) resume(t *testing.T, n *cluster.Node) {
	t.Helper()
	d.requireFenced(t, n, d.ForeignToken)
	do(t, n, "FENCE %s:fence %d SET %[1]s:fenced second", d.Name, d.HolderToken)
	if got := do(t, n, "ACK %s:queue %d", d.Name, d.Ticket); got.Int != 1 {
		t.Errorf("dataset %s: ACK of a ticket from before the upgrade: %v", d.Name, got)
	}
	d.run(t, n, "UNLOCK %:poisoned holder")
	token := do(t, n, "LOCK %s:poisoned next 3600000", d.Name).Int
	if token <= d.ForeignToken {
		t.Errorf("dataset %s: token %d granted after %d", d.Name, token, d.ForeignToken)
	}
	do(t, n, "FENCE %s:poisoned %d INCR %[1]s:accepted", d.Name, token)
	if d.Lease != "" {
		do(t, n, "LEASE REVOKE %s", d.Lease)
		cluster.Poll(t, cluster.EqualWithin, "the leased key to be deleted", func() error {
			if do(t, n, "EXISTS %s:leased", d.Name).Int != 0 {
				return errors.New("it exists")
			}
			return nil
		})
	}
}
