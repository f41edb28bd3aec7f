package commands_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	leasestate "coordd/commands/state/lease"
	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

// Log times. Every deadline below is 500 ms after createdAt.
const (
	createdAt = 1000
	dueAt     = 1500
)

// deadlineKinds each give key k a deadline. ID stands for a lease that ends then.
var deadlineKinds = map[string]string{
	"string":         "SET k 1 PX 500",
	"absolute":       "SET k 1 PXAT 1500",
	"HyperLogLog":    "PFADD k m; PEXPIRE k 500",
	"list":           "RPUSH k m; PEXPIRE k 500",
	"hash":           "HSET k m 1; PEXPIRE k 500",
	"stream":         "XADD k 1 m 1; XGROUP CREATE k m 0; PEXPIRE k 500",
	"field":          "HSET k m 1 n 1; HPEXPIRE k 500 FIELDS 1 m",
	"absolute field": "HSET k m 1 n 1; HPEXPIREAT k 1500 FIELDS 1 m",
	"last field":     "HSET k m 1; HPEXPIRE k 500 FIELDS 1 m",
	"set member":     "SADD k m n; PEXPIREMEMBER k m 500",
	"last member":    "SADD k m; PEXPIREMEMBER k m 500",
	"sorted member":  "GEOADD k 1 1 m 1 1 n; PEXPIREMEMBER k m 500",
	"ticket":         "SADD k m; PICK k LEAST PX 500",
	"mark":           "SADD k m n; PICKMARK k m DOWN PX 500",
	"lock":           "LOCK k m 500",
	"shared lock":    "LOCK k m 500 SHARED; LOCK k n 9000 SHARED",
	"reservation":    "LPUSH k m; RESERVE k w PX 500",
	"one of two":     "LPUSH k m n o; RESERVE k w PX 500; RESERVE k w PX 9000",
	"dead letter":    "LPUSH k m; RESERVE k w PX 500 MAXTRIES 1",
	"delayed item":   "LPUSH k m; RESERVE k w PX 9000; NACK k 1 DELAY 500",
	"scheduled item": "SCHEDULE k m DELAY 500",
	"leased string":  "LEASE GRANT 500; LEASE DO ID SET k 1",
	"leased member":  "LEASE GRANT 500; SADD k n; LEASE DO ID SADD k m",
	"leased lock":    "LEASE GRANT 500; LEASE DO ID LOCK k m 9000",
	"leased item":    "LEASE GRANT 500; LPUSH k m; LEASE DO ID RESERVE k w PX 9000",
	"TTL in a lease": "LEASE GRANT 9000; LEASE DO ID SET k 1 PX 500",
}

// readArguments has some for every read.
var readArguments = []string{
	"", "k*", "ID", "0 MATCH k COUNT 9999", "0 COUNT 9999", "k", "k k", "k m", "k 0", "k 0 9", "k m n", "k - +", "k -inf +inf", "1 k",
	"k FIELDS 1 m", "STREAMS k 0", "k m 1 km", "k 1 1 1 km", "k FROMLONLAT 1 1 BYRADIUS 1 km",
}

// deadlineLog is an engine whose reads wait for the test when they ask for an entry.
type deadlineLog struct {
	*enginetest.Log
	lease  string
	ticked chan struct{}
}

func newDeadlineLog(t *testing.T, setup string, backlog int) *deadlineLog {
	return newDeadlineLogAt(t, features.Latest, setup, backlog)
}

func newDeadlineLogAt(t *testing.T, version int, setup string, backlog int) *deadlineLog {
	var table *commands.Table
	table = commands.NewTable(append(commands.DataGroups(), leasestate.Commands(leasestate.Config{Table: func() *commands.Table { return table }}))...)
	s := store.New(enginetest.Slot)
	s.SetFeatureVersion(version)
	l := &deadlineLog{Log: &enginetest.Log{T: t, Engine: commands.NewEngine(table, s), Store: s}, lease: "0", ticked: make(chan struct{})}
	l.Engine.OnOverdue(func(context.Context, int64) error {
		<-l.ticked
		return nil
	})
	for line := range strings.SplitSeq(setup+"; SET string 1; RPUSH list 1; HSETEX hash PX 9000 FIELDS 1 m 1", ";") {
		reply := l.Do(createdAt, l.fields(line)...)
		if reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Str)
		}
		if strings.HasPrefix(line, "LEASE GRANT") {
			l.lease = reply.Str
		}
	}
	for i := range backlog {
		l.Do(createdAt, "SET", fmt.Sprint("earlier", i), "1", "PX", "498")
	}
	return l
}

func (l *deadlineLog) fields(line string) []string {
	args := strings.Fields(line)
	if at := slices.Index(args, "ID"); at >= 0 {
		args[at] = l.lease
	}
	return args
}

func (l *deadlineLog) read(now int64, args []string) string {
	noTouch := append([]string{commands.NoTouchViewName}, args...)
	replies, err := l.Engine.ViewConfirmed(context.Background(), now, 1, [][]byte{core.EncodeCommand(nil, 0, noTouch)})
	if err != nil {
		return err.Error()
	}
	return string(replies[0].Append(nil, resp.Wire))
}

// catchUp applies entries until nothing is due. Reads run after each.
func (l *deadlineLog) catchUp() {
	l.Do(dueAt, "GET", "string")
	close(l.ticked)
	for synctest.Wait(); l.Engine.NextDeadline() <= dueAt; synctest.Wait() {
		l.Do(dueAt, "GET", "string")
	}
}

// reads returns calls of all reads on a key.
func (l *deadlineLog) reads(key string) (calls [][]string) {
	table := l.Engine.Table()
	for _, top := range table.All() {
		for _, spec := range append([]*core.Spec{top}, table.Subs(top.Name)...) {
			if spec.Data == nil || spec.Flags&(core.Read|core.Internal) != core.Read {
				continue
			}
			for _, arguments := range readArguments {
				args := l.fields(strings.ReplaceAll(spec.Name, "|", " ") + " " + arguments)
				for at := slices.Index(args, "k"); at >= 0 && key != "k"; at = slices.Index(args, "k") {
					args[at] = key
				}
				if resolved, _ := table.Resolve(args); resolved != nil {
					calls = append(calls, args)
				}
			}
		}
	}
	return calls
}

// start begins the calls at the deadline. The reply of one that waits for the log is nil.
func (l *deadlineLog) start(calls [][]string) []atomic.Pointer[string] {
	replies := make([]atomic.Pointer[string], len(calls))
	for i, args := range calls {
		go func() { replies[i].Store(new(l.read(dueAt, args))) }()
	}
	synctest.Wait()
	return replies
}

// A read at a deadline that the log has not reached replies as it does once expiry has caught up.
func TestEveryReadAtEveryDeadline(t *testing.T) {
	short.Skip(t)
	succeeded := map[string]bool{}
	for kind, setup := range deadlineKinds {
		for _, c := range []struct{ version, backlog int }{
			{features.Latest, 0},
			{features.Latest, store.MaxExpirePerEntry + 1},
			{features.V5, store.MaxExpirePerEntry + 1},
		} {
			synctest.Test(t, func(t *testing.T) {
				l := newDeadlineLogAt(t, c.version, setup, c.backlog)
				calls := l.reads("k")
				if kind == "dead letter" {
					calls = append(calls, l.reads("{k}:dead")...)
				}
				for _, args := range calls {
					if spec, _ := l.Engine.Table().Resolve(args); !succeeded[spec.Name] {
						succeeded[spec.Name] = !strings.HasPrefix(l.read(createdAt, args), "-")
					}
				}
				replies := l.start(calls)
				l.catchUp()
				for i, args := range calls {
					if got, want := *replies[i].Load(), l.read(dueAt, args); got != want {
						t.Errorf("%s with %+v: %q got %q, want %q", kind, c, args, got, want)
					}
				}
			})
		}
	}
	for name, ok := range succeeded {
		if !ok {
			t.Errorf("%s always fails: add to readArguments", name)
		}
	}
}

func TestReadsOfOtherKeysWaitForNoDeadline(t *testing.T) {
	short.Skip(t)
	for kind, setup := range deadlineKinds {
		synctest.Test(t, func(t *testing.T) {
			l := newDeadlineLog(t, setup+";LEASE GRANT 9000; LEASE DO ID SADD leased m", 0)
			defer l.catchUp()
			for _, key := range []string{"list", "hash", "leased", "absent"} {
				calls := slices.DeleteFunc(l.reads(key), func(args []string) bool {
					spec, _ := l.Engine.Table().Resolve(args)
					return !slices.Contains(args, key) || len(slices.Collect(spec.Keys.In(args))) == 0
				})
				replies := l.start(calls)
				for i, args := range calls {
					if replies[i].Load() == nil {
						t.Errorf("%q waits for the deadline of a %s", args, kind)
					}
				}
			}
		})
	}
}

func TestListingsDoNotWaitForABacklogThatTheyCanHide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newDeadlineLogAt(t, features.V5, "LEASE GRANT 9000; LEASE DO ID SET leased 1; LOCK k m 500", 2*store.MaxExpirePerEntry)
		l.Do(dueAt, "GET", "string")
		defer l.catchUp()
		for _, line := range []string{"SCAN 0", "KEYS *", "LOCKSCAN 0", "POOLSCAN 0", "LOCKINFO k", "LEASE INFO ID", "GET earlier1"} {
			if l.start([][]string{l.fields(line)})[0].Load() == nil {
				t.Errorf("%s waits", line)
			}
		}
	})
}

// The entry that reaches a deadline is enough for every read, except counts of keys and reads of a hash with a relative field TTL.
func TestWhichReadsWaitForABacklogOfTTLs(t *testing.T) {
	short.Skip(t)
	for kind, setup := range deadlineKinds {
		synctest.Test(t, func(t *testing.T) {
			l := newDeadlineLog(t, setup, 2*store.MaxExpirePerEntry)
			l.Do(dueAt, "GET", "string")
			defer l.catchUp()
			calls := l.reads("k")
			replies := l.start(calls)
			for i, args := range calls {
				countsKeys := args[0] == "dbsize" || args[0] == "randomkey"
				readsDueField := kind == "field" && slices.Contains(args, "k")
				if replies[i].Load() == nil && !countsKeys && !readsDueField {
					t.Errorf("%s: %q waits", kind, args)
				}
			}
		})
	}
}

func TestKeysAreWalkedOnce(t *testing.T) {
	for kind, setup := range deadlineKinds {
		l := newDeadlineLog(t, setup, 0)
		tx := l.Store.View(dueAt)
		tx.DeadlineCheck().Begin(dueAt)
		visited := 0
		tx.Each(func(string, store.Type) bool {
			visited++
			return true
		})
		if overdue := tx.DeadlineCheck().TakeOverdue(); !overdue || visited > 0 {
			t.Errorf("%s: visited %d keys, and overdue is %v", kind, visited, overdue)
		}
	}
}

func TestARepeatedReadCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newDeadlineLog(t, deadlineKinds["string"], 0)
		l.start([][]string{{"MGET", "string", "k", "absent"}, {"GET", "k"}, {"GET", "string"}})
		l.catchUp() // with one more hit
		if got := l.Engine.CacheStats(); got.Hits != 3 || got.Misses != 3 {
			t.Errorf("%d hits and %d misses, want 3 of each", got.Hits, got.Misses)
		}
	})
}

func TestAReadFailsIfItsDeadlineCannotBeCommitted(t *testing.T) {
	l := newDeadlineLog(t, deadlineKinds["string"], 0)
	l.Engine.OnOverdue(func(context.Context, int64) error { return errors.New("no leader") })
	for now, want := range map[int64]string{dueAt - 1: ":1\r\n", dueAt: "no leader"} {
		if got := l.read(now, []string{"EXISTS", "k"}); got != want {
			t.Errorf("at %d: got %q, want %q", now, got, want)
		}
	}
}

// The log reaches the deadline, and then stands still before the backlog of expiry has ended.
func TestAReadShowsNothingExpiredWhileTheLogStalls(t *testing.T) {
	const backlog, stall, timeout = 3 * store.MaxExpirePerEntry, 5 * time.Second, 10 * time.Second
	var earlierMembers string // members go ahead of keys, and wait only for each other
	for i := range backlog {
		earlierMembers += fmt.Sprintf("; SADD pool %d; PEXPIREMEMBER pool %[1]d 498", i)
	}
	errGone := errors.New("the replica is gone")
	for read, setup := range map[string]string{
		"HLEN k":  deadlineKinds["field"],
		"SCARD k": deadlineKinds["set member"] + earlierMembers,
		"ZCARD k": deadlineKinds["sorted member"] + earlierMembers,
	} {
		for _, want := range []error{nil, context.DeadlineExceeded, errGone} {
			synctest.Test(t, func(t *testing.T) {
				l := newDeadlineLog(t, setup, backlog)
				l.Do(dueAt, "GET", "string")
				stallEnds := time.Now().Add(stall)
				l.Engine.OnOverdue(func(context.Context, int64) error {
					if want == errGone && time.Now().After(stallEnds) {
						return errGone
					}
					return nil
				})
				if want == nil {
					time.AfterFunc(stall, l.catchUp)
				}
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				replies, err := l.Engine.ViewConfirmed(ctx, dueAt, 1, [][]byte{core.EncodeCommand(nil, 0, l.fields(read))})
				if !errors.Is(err, want) || err == nil && replies[0].Int != 1 {
					t.Errorf("%s: got %v (error: %v), want 1 or the error %v", read, replies, err, want)
				}
			})
		}
	}
}

func TestAReadOutlastsItsTimeoutWhileTheLogAdvances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newDeadlineLog(t, deadlineKinds["field"], 5*store.MaxExpirePerEntry)
		l.Do(dueAt, "GET", "string")
		close(l.ticked)
		go func() {
			for l.Engine.NextDeadline() <= dueAt {
				time.Sleep(500 * time.Millisecond)
				l.Do(dueAt, "GET", "string")
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		replies, err := l.Engine.ViewConfirmed(ctx, dueAt, 1, [][]byte{core.EncodeCommand(nil, 0, l.fields("HLEN k"))})
		if err != nil || replies[0].Int != 1 {
			t.Errorf("got %v (error: %v), want 1", replies, err)
		}
		time.Sleep(time.Minute) // until the log has ended
	})
}
