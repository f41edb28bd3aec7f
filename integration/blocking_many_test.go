package integration

import (
	"errors"
	"strconv"
	"syscall"
	"testing"
	"time"

	"coordd/integration/cluster"
)

// manyBlocked is how many clients TestManyBlocked has, if the system lets this
// process open as many connections.
const manyBlocked = 9_900

// oneByOne is how many of them are served alone.
const oneByOne = 5

// Very many clients wait for one key on one node: each costs little memory, a
// push asks and serves one of them at once, and all are served in order.
func TestManyBlocked(t *testing.T) {
	slow(t)
	clients := manyBlocked
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err == nil && limit.Cur < uint64(clients+100) {
		clients = int(limit.Cur) - 100
	}
	c := cluster.Start(t, cluster.Options{Binary: binary(t)})
	n := c.Others(c.Leader(t))[0]
	before := residentBytes(t, n)
	began := time.Now()
	waiting := make([]*cluster.Client, clients)
	for i := range oneByOne { // whose order counts
		waiting[i] = block(t, n, "BLPOP", "k", "0").Client
	}
	for i := oneByOne; i < clients; i++ {
		waiting[i] = n.Dial(t)
		if err := waiting[i].Send("BLPOP", "k", "0"); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Poll(t, time.Minute, "all to wait", func() error {
		if got := countBlocked(t, n); got != strconv.Itoa(clients) {
			return errors.New(got + " wait")
		}
		return nil
	})
	enrolled := time.Since(began)
	each := (residentBytes(t, n) - before) / clients
	aside, one := time.Hour, time.Hour // at the quickest of some
	clock := startLoadClock(t)
	for i := range oneByOne {
		sent := clock.elapsed()
		n.Do(t, "RPUSH", "other", "x")
		aside = min(aside, clock.elapsed()-sent)
		sent = clock.elapsed()
		n.Do(t, "RPUSH", "k", "one")
		if reply, err := waiting[i].Receive(); err != nil || len(reply.Elems) != 2 {
			t.Fatalf("client %d got %v %v", i, reply, err)
		}
		one = min(one, clock.elapsed()-sent)
	}
	began = time.Now()
	args := []string{"RPUSH", "k"}
	for i := range clients - oneByOne {
		args = append(args, strconv.Itoa(i))
	}
	n.Do(t, args...)
	got := map[string]bool{}
	for i, w := range waiting[oneByOne:] {
		reply, err := w.Receive()
		if err != nil || len(reply.Elems) != 2 || got[reply.Elems[1].Str] {
			t.Fatalf("client %d: %v %v", i, reply, err)
		}
		got[reply.Elems[1].Str] = true
	}
	t.Logf("%d clients: enrolled within %v, %d bytes of memory each; all were served in %v",
		clients, enrolled.Round(time.Millisecond), each, time.Since(began).Round(time.Millisecond))
	if each > 64<<10 {
		t.Errorf("a client that waits costs %d bytes", each)
	}
	if aside > time.Second || one > 2*time.Second {
		t.Errorf("a push took %v, to serve one %v", aside, one)
	}
}

func residentBytes(t *testing.T, n *cluster.Node) int {
	t.Helper()
	bytes, err := cluster.ResidentBytes(n.Process().PID())
	if err != nil {
		t.Fatal(err)
	}
	return int(bytes)
}
