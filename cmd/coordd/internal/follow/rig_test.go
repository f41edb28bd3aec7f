package follow

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server/servertest"
)

const waitLimit = time.Minute

// node is the address of a server under test.
type node struct {
	t    *testing.T
	addr string
}

func startRedis(t *testing.T, args ...string) node {
	t.Helper()
	path, err := exec.LookPath("redis-server")
	if err != nil {
		t.Skip(err)
	}
	return node{t, redistest.StartProgram(t, path, append(args, "--repl-diskless-sync-delay", "0")...)}
}

func startCoordd(t *testing.T, opts ...servertest.Option) node {
	n := node{t, servertest.Start(t, opts...).Addr()}
	n.await("INFO server", fmt.Sprint("\nfeature_version:", features.Latest))
	return n
}

// try runs commands separated by ";" on a new connection. "·" stands for a space and "|"
// for a newline in Lua code.
func (n node) try(script string) (last resp.Reply, err error) {
	c, err := resp.Dial(context.Background(), n.addr)
	if err != nil {
		return last, err
	}
	defer c.Close()
	c.Timeout = waitLimit
	for command := range strings.SplitSeq(script, ";") {
		args := strings.Fields(command)
		for i := range args {
			args[i] = strings.NewReplacer("·", " ", "|", "\n").Replace(args[i])
		}
		if last, err = c.Do(args...); err != nil || last.IsError() {
			return last, fmt.Errorf("%s: %s %v", command, last.Str, err)
		}
	}
	return last, nil
}

func text(r resp.Reply) string {
	if r.Kind == resp.IntKind {
		return fmt.Sprint(r.Int)
	}
	for _, e := range r.Elems {
		r.Str += text(e) + ","
	}
	return r.Str
}

func (n node) do(script string) string {
	n.t.Helper()
	r, err := n.try(script)
	if err != nil {
		n.t.Fatal(err)
	}
	return text(r)
}

func (n node) want(script, reply string) {
	n.t.Helper()
	if got := n.do(script); got != reply {
		n.t.Errorf("%s = %q, want %q", script, got, reply)
	}
}

func (n node) await(script, part string) {
	n.t.Helper()
	testwait.Until(n.t, script+" returns "+part, func() bool {
		r, err := n.try(script)
		return err == nil && strings.Contains(text(r), part)
	})
}

// load repeats a script, with "#" replaced by a counter, until stop is called.
func (n node) load(script string) (stop func()) {
	var stopped atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 1; !stopped.Load(); i++ {
			if _, err := n.try(strings.ReplaceAll(script, "#", fmt.Sprint(i))); err != nil {
				n.t.Error(err)
				return
			}
			time.Sleep(time.Duration(max(5, i/2)) * time.Millisecond) // bounds the backlog of a slow import
		}
	})
	stop = func() { stopped.Store(true); writer.Wait() }
	n.t.Cleanup(stop)
	return stop
}

func copyConfig(t *testing.T, from, to string) Config {
	return Config{
		Source: Source{Options: remote.Options{Addr: from}}, Target: (&remote.Options{Addr: to}).Dial,
		Status: func(Status) {}, Notice: func(text string) { t.Log(text) },
	}
}

// job is a running Follow.
type job struct {
	t       *testing.T
	status  atomic.Pointer[Status]
	cutOver atomic.Bool
	abort   context.CancelFunc
	done    chan struct{}
	result  *Verification
	err     error
}

func start(t *testing.T, from, to string, change ...func(*Config)) *job {
	ctx, abort := context.WithCancel(t.Context())
	j := &job{t: t, abort: abort, done: make(chan struct{})}
	j.status.Store(&Status{})
	cfg := copyConfig(t, from, to)
	cfg.CutOver, cfg.Status = &j.cutOver, func(s Status) { j.status.Store(&s) }
	for _, apply := range change {
		apply(&cfg)
	}
	go func() {
		defer close(j.done)
		j.result, j.err = Follow(ctx, cfg)
	}()
	t.Cleanup(func() { <-j.done })
	return j
}

func (j *job) ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

func (j *job) await(what string, ok func(*Status) bool) *job {
	j.t.Helper()
	testwait.Until(j.t, what, func() bool {
		if j.ended() {
			j.t.Fatalf("the import ended before %s: %v", what, j.err)
		}
		return ok(j.status.Load())
	})
	return j
}

func (j *job) following() *job {
	return j.await("it follows", func(s *Status) bool { return s.Phase == Following })
}

func (j *job) finish() *Verification {
	j.t.Helper()
	j.cutOver.Store(true)
	if testwait.Until(j.t, "the cut-over ends", j.ended); j.err != nil {
		j.t.Fatal(j.err)
	}
	return j.result
}

func (j *job) wantEqual() {
	j.t.Helper()
	if v := j.finish(); !v.Equal {
		j.t.Errorf("not equal: %+v", v)
	}
}

func (j *job) wantError(part string) {
	j.t.Helper()
	if testwait.Until(j.t, "the import fails", j.ended); j.err == nil || !strings.Contains(j.err.Error(), part) {
		j.t.Errorf("error = %v, want %q", j.err, part)
	}
}

// proxy forwards connections to addr. intercept sees what clients send; if it returns
// true, it has taken over both connections.
func proxy(t *testing.T, addr string, intercept func(data string, client, server net.Conn) bool) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	serve := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		go func() { server.(*net.TCPConn).WriteTo(client); client.Close() }()
		for buf := make([]byte, 1<<16); ; {
			n, err := client.Read(buf)
			if err != nil {
				server.Close()
				return
			}
			if intercept(string(buf[:n]), client, server) {
				return
			}
			server.Write(buf[:n])
		}
	}
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			go serve(c)
		}
	}()
	return ln.Addr().String()
}

// gated returns an address of n at which PSYNC waits while the gate is locked.
func gated(n node) (addr string, gate *sync.RWMutex) {
	gate = new(sync.RWMutex)
	return proxy(n.t, n.addr, func(data string, _, _ net.Conn) bool {
		if strings.Contains(data, "PSYNC") {
			gate.RLock()
			defer gate.RUnlock()
		}
		return false
	}), gate
}

func library(name string) string {
	return fmt.Sprintf("FUNCTION LOAD #!lua·name=%s|redis.register_function('%[1]s',function()·return·1·end)", name)
}
