package main

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server"
)

// backupClient is a connection that renders replies as text.
type backupClient struct {
	t *testing.T
	*resp.Client
}

func dialBackupClient(t *testing.T, addr string) backupClient {
	t.Helper()
	c, err := resp.Dial(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	c.Timeout = time.Minute
	t.Cleanup(func() { c.Close() })
	return backupClient{t, c}
}

// do sends the words of line followed by more.
func (c backupClient) do(line string, more ...string) resp.Reply {
	c.t.Helper()
	reply, err := c.Do(append(strings.Fields(line), more...)...)
	if err != nil {
		c.t.Fatalf("%s: %v", line, err)
	}
	return reply
}

func (c backupClient) text(line string, more ...string) string {
	c.t.Helper()
	return strings.ReplaceAll(string(c.do(line, more...).Append(nil, resp.RESP2)), "\r\n", " ")
}

// expect checks that the reply contains want.
func (c backupClient) expect(want, line string, more ...string) {
	c.t.Helper()
	if got := c.text(line, more...); !strings.Contains(got, want) {
		c.t.Errorf("%s: got %q, want %q", line, got, want)
	}
}

func (c backupClient) await(want, line string) {
	c.t.Helper()
	testwait.Until(c.t, line+" shows "+want, func() bool { return strings.Contains(c.text(line), want) })
}

// startOnDir starts a node on free ports.
func startOnDir(t *testing.T, cfg server.Config) (*server.Server, backupClient) {
	t.Helper()
	cfg.Addr = "127.0.0.1:0"
	s, err := server.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Kill() })
	return s, dialBackupClient(t, s.Addr())
}

func takeBackup(t *testing.T, addr string, flags ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "b.backup")
	output(t, append([]string{"backup", "--addr", addr, file}, flags...)...)
	return file
}

func restoreToNewDir(t *testing.T, file string, flags ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "new", "data")
	output(t, append([]string{"restore", "--dir", dir, file}, flags...)...)
	return dir
}

func requireRunError(t *testing.T, want string, args ...string) {
	t.Helper()
	if err := run(t.Context(), args, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%q: got %v, want an error with %q", args, err, want)
	}
}

// fillForBackup creates every kind of state, and leaves a waiter and a subscriber connected.
// The fixtures hold its result.
func fillForBackup(t *testing.T, addr string) {
	c := dialBackupClient(t, addr)
	token := c.do("LOCK held first 3600000").Int
	for _, line := range []string{
		fmt.Sprint("FENCE held ", token, " SET {held}guarded 1"), "SET string v", "SET expiring v EXAT 99999999999",
		"HSET hash f v", "SADD set m", "ZADD zset 2 m", "XADD stream 1-1 f v", "LPUSH jobs a b", "RESERVE jobs worker PX 3600000",
		"CONFIG SET notify-keyspace-events KEA", "SELECT 3", "SET other db", "SELECT 0", "ACL SETUSER app on >apppw ~string +get",
	} {
		if reply := c.do(line); reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Str)
		}
	}
	c.expect("lib", "FUNCTION LOAD", "#!lua name=lib\nredis.register_function('answer', function() return 42 end)")
	dialBackupClient(t, addr).do("SUBSCRIBE news")
	waiter := dialBackupClient(t, addr)
	_ = waiter.Send("LOCK", "held", "second", "3600000", "WAIT", "3600000")
	_ = waiter.Flush() // a failure shows in the next step
	c.await("second", "LOCKINFO held")
	c.expect("+OK", "CONFIG SET requirepass secret")
}

// verifyFilled checks a new cluster that was made from the state of fillForBackup.
func verifyFilled(c backupClient) {
	for _, step := range [][2]string{
		{"GET string", "-NOAUTH"}, {"AUTH app apppw", "+OK"}, {"GET string", "$1 v"}, {"GET hash", "-NOPERM"}, {"AUTH secret", "+OK"},
		{"EXPIRETIME expiring", ":99999999999"}, {"HGET hash f", "$1 v"}, {"SMEMBERS set", "$1 m"}, {"ZSCORE zset m", "$1 2"},
		{"XLEN stream", ":1"}, {"LRANGE jobs 0 -1", "*1 $1 b"}, {"FCALL answer 0", ":42"}, {"CONFIG GET notify-keyspace-events", "AKE"},
		{"PUBLISH news hello", ":0"}, {"LOCK held third 3600000", "$-1"}, {"UNLOCK held first", ":1"},
		{"FENCE held 1 SET {held}guarded 2", "+OK"}, {"LOCK held third 3600000", ":"}, {"FENCE held 1 SET {held}guarded 3", "-FENCED"},
		{"SELECT 3", "+OK"}, {"GET other", "db"}, {"SELECT 0", "+OK"},
	} {
		c.expect(step[1], step[0])
	}
	if acked := c.do("ACK jobs 1").Int + c.do("ACK jobs 2").Int; acked != 1 { // the ticket depends on the groups
		c.t.Errorf("%d reservations survived, want 1", acked)
	}
}

// fillSinceV4 creates the state that only the fixtures from feature version 4 on hold.
// Of two groups, {a} and {b} are in different ones.
func fillSinceV4(c backupClient) {
	c.expect("report", "SCHEDULE cron item ID report SKIPIFPENDING CRON", "30 7 1 1 *", "TZ", "Europe/Berlin")
	c.expect("+OK", "MSET {a}across 1 {b}across 2")
}

// verifyFilledSinceV4 checks the state of fillSinceV4. The client must be logged in.
func verifyFilledSinceV4(c backupClient) {
	for _, want := range []string{"report", "30 7 1 1 *", "Europe/Berlin", "skip-if-pending"} {
		c.expect(want, "SCHEDULESCAN cron 0")
	}
	c.expect("*2 $1 1 $1 2", "MGET {a}across {b}across")
}

// fillSinceV5 adds a cron entry whose step and range feature version 4 refuses or reads differently.
func fillSinceV5(c backupClient) {
	c.expect("nightly", "SCHEDULE steps item ID nightly CRON", "*/60 22-4/3 29 2 *")
}

// verifyFilledSinceV5 checks the state of fillSinceV5. The client must be logged in.
func verifyFilledSinceV5(c backupClient) {
	c.expect("*/60 22-4/3 29 2 *", "SCHEDULESCAN steps 0 SORTED")
}

// fillSinceV6 adds a member that has been renewed under its lease, which feature version 5 refuses.
func fillSinceV6(c backupClient) {
	lease := c.do("LEASE GRANT 3600000").Str
	c.expect(":1", "LEASE DO "+lease+" SADD registered member")
	c.expect(":1", "PEXPIREMEMBER registered member 3600000 LEASE "+lease)
}

// verifyFilledSinceV6 checks the state of fillSinceV6. The client must be logged in.
func verifyFilledSinceV6(c backupClient) {
	c.expect(":1", "SISMEMBER registered member")
}

// fillSinceV7 adds the records of failed jobs, drains and absent members. It follows fillForBackup, whose
// token and ticket must be the first.
func fillSinceV7(c backupClient) {
	c.expect("+OK", "AUTH secret")
	c.expect(":2", "LPUSH mails poison flaky")
	poison := c.do("RESERVE mails worker PX 3600000").Elems[0].Int
	c.expect(":1", fmt.Sprint("DEADLETTER mails ", poison, " ERROR"), "bad address")
	flaky := c.do("RESERVE mails worker PX 3600000").Elems[0].Int
	c.expect(":1", fmt.Sprint("NACK mails ", flaky, " BACK ERROR"), "try later")
	c.expect(":2", "SADD web drained up")
	c.expect(":1", "POOLDRAIN web drained REASON", "kernel upgrade")
	c.expect(":1", "POOLFAIL web sick", "check failed")
}

// verifyFilledSinceV7 checks the state of fillSinceV7, except for the failures of jobs and members, which
// expire as a fixture ages. The client must be logged in.
func verifyFilledSinceV7(c backupClient) {
	c.expect("bad address", "DEADSCAN mails 0")
	c.expect("flaky :2", "RESERVE mails worker PX 3600000")
	c.expect("kernel upgrade", "PICKINFO web FULL")
	c.expect("*1 $2 up", "PICK web COUNT 2")
}

// fillSinceV8 adds a paused queue, and a declared pool with a reason for a member's health. It follows fillSinceV7.
func fillSinceV8(c backupClient) {
	c.expect("+OK", "AUTH secret")
	c.expect(":1", "QUEUEPUSH paused job")
	c.expect(":1", "QUEUEPAUSE paused")
	c.expect(":2", "SADD declared sick up")
	c.expect(":1", "POOLDECLARE declared")
	c.expect(":1", "PICKMARK declared sick DOWN REASON", "disk full")
}

// verifyFilledSinceV8 checks the state of fillSinceV8. The client must be logged in.
func verifyFilledSinceV8(c backupClient) {
	c.expect(":1", "QUEUERESUME paused")
	c.expect("job :1", "RESERVE paused worker PX 3600000")
	c.expect("disk full", "PICKINFO declared FULL")
	c.expect("*1 $2 up", "PICK declared COUNT 2")
}

// fillSinceV9 adds a job with a chosen ID, a queue's limits and a pause with a reason. It follows fillSinceV8.
func fillSinceV9(c backupClient) {
	c.expect("+OK", "AUTH secret")
	c.expect(":1", "QUEUEPUSHNX limited invoice-7 first PX 3000000000000")
	c.expect(":2", "QUEUEPUSH limited second")
	c.expect("+OK", "QUEUELIMIT limited CONCURRENCY 1")
	c.expect(":1", "QUEUEPAUSE limited REASON", "database upgrade")
}

// verifyFilledSinceV9 checks the state of fillSinceV9. The client must be logged in.
func verifyFilledSinceV9(c backupClient) {
	c.expect("database upgrade", "QUEUESCAN 0 MATCH limited COUNT 1000 FULL")
	c.expect(":1", "QUEUERESUME limited")
	c.expect(":0", "QUEUEPUSHNX limited invoice-7 again")
	c.expect("invoice-7", "RESERVE limited worker PX 3600000 WITHID")
	c.expect("-1", "RESERVE limited worker PX 3600000")
}
