package clients

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/late"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func TestLateRequestsOfThePackages(t *testing.T) {
	short.Keep(t)
	runOnThePackages(t, late.Cases(), holderPrograms)
}

func TestErrorRepliesToThePackages(t *testing.T) {
	short.Keep(t)
	runOnThePackages(t, late.ErrorCases(), holderPrograms)
}

func TestFailingJobsOfThePackages(t *testing.T) {
	short.Keep(t)
	runOnThePackages(t, late.JobCases(), workerPrograms)
}

func TestFailingJobsOfThePackagesWithARestrictedUser(t *testing.T) {
	short.Keep(t)
	runOnThePackages(t, late.RestrictedJobCases(), workerPrograms)
}

func TestFailingJobsOfThePackagesWithASelector(t *testing.T) {
	short.Keep(t)
	runOnThePackages(t, late.SelectorJobCases(), workerPrograms)
}

// startLateNode starts the node of a table. It is ephemeral, so that a busy disk delays no renewal, and it
// advertises a closed port, so that clients keep to their proxies.
func startLateNode(t *testing.T, args ...string) *cluster.Node {
	args = append(args, "--groups", "3", "--ephemeral", "yes", "--advertise", "127.0.0.1:1")
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: args})
	c.WaitUpgraded(t)
	return c.Nodes[0]
}

// A holderProgram reads lines of the form "address step", and answers each with "address answer". It has a client for each address.
type holderProgram func(addr, step string) string

// prepareCase gives a case its proxy and a client, and returns a function that runs it and closes the client.
// The program has started and reached the node by then, so neither counts towards the case's TTLs and timeouts.
//
// t must last as long as the program, which knows a case by the address of its proxy. A later case could otherwise
// get the same port, and with it the closed client.
func prepareCase(t *testing.T, node *cluster.Node, program holderProgram, c late.Case, key string) (run func() error) {
	proxy, operator := &late.Proxy{}, node.Dial(t)
	addr := serveProxy(t, proxy, node.Addr)
	holder := func(step string) string { return program(addr, step) }
	if c.Acquires() {
		if got := holder("connect"); got != "connected" {
			return func() error { return fmt.Errorf("%s: connect: %s", c.Name, got) }
		}
	}
	return func() error {
		defer holder("close") // or its renewals and retries would take CPU time from the later cases
		return c.Run(key, holder, proxy, operator)
	}
}

// casesAtOnce bounds the cases that run side by side. They share an event loop, and the first steps of all
// of them together take it longer than a TTL.
const casesAtOnce = 12

// runOnThePackages runs each case as a subtest for each program. The cases keep a core busy, so these tests are not parallel.
func runOnThePackages(t *testing.T, cases []late.Case, programs func(*testing.T) map[string]*exec.Cmd) {
	node := startLateNode(t)
	for name, program := range programs(t) {
		t.Run(name, func(t *testing.T) {
			process := startHolders(t, program)
			var all sync.WaitGroup
			defer all.Wait()
			running := make(chan struct{}, casesAtOnce)
			for i, c := range cases {
				if name == "asyncio" && c.Kind == late.Uncancelled {
					continue
				}
				if c.Alone {
					all.Wait()
				}
				running <- struct{}{}
				run := prepareCase(t, node, process, c, name+strconv.Itoa(i))
				all.Go(func() {
					defer func() { <-running }()
					t.Run(c.Name, func(t *testing.T) {
						if err := run(); err != nil {
							t.Error(err)
						}
					})
				})
			}
		})
	}
}

// It is not parallel, because its scripts take a whole core.
func TestSlowCommandsBesideThePackages(t *testing.T) {
	short.Keep(t)
	node := startLateNode(t, "--script-max-steps", "100000000000", "--request-timeout", "1m")
	busy, loops := node.Dial(t), 10e6
	busy.Timeout = time.Minute
	runScript := func() time.Duration {
		began := time.Now()
		const script = "redis.call('SET', KEYS[1], 1) for i = 1, tonumber(ARGV[1]) do end"
		if reply, err := busy.Do("EVAL", script, "1", late.SlowTag, fmt.Sprint(loops)); err != nil || reply.IsError() {
			t.Errorf("the slow script got %q (error: %v)", reply.Str, err)
		}
		return time.Since(began)
	}
	for _, length := range []time.Duration{late.SlowLength / 8, late.SlowLength} {
		took := runScript()
		loops *= float64(length) / float64(took)
	}
	var stall late.Stall
	var runs []func()
	for name, program := range holderPrograms(t) {
		process := startHolders(t, program)
		for i, slowCase := range stall.Cases() {
			run := prepareCase(t, node, process, slowCase, late.SlowTag+name+strconv.Itoa(i))
			runs = append(runs, func() {
				if err := run(); err != nil {
					t.Error(name, err)
				}
			})
		}
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, run := range runs {
		all.Go(run)
	}
	stall.Run(runScript)
}

func holderPrograms(t *testing.T) map[string]*exec.Cmd {
	python, node := exec.Command(requirePython(t), "holder.py"), exec.Command(requireNodePackage(t), "holder.mjs")
	python.Dir, python.Env, node.Dir = pythonPrograms, append(os.Environ(), pythonEnv(t)...), nodePrograms
	return map[string]*exec.Cmd{"python": python, "node": node}
}

// workerPrograms are the holders of late.JobCases.
func workerPrograms(t *testing.T) map[string]*exec.Cmd {
	programs := map[string]*exec.Cmd{"node": exec.Command(requireNodePackage(t), "worker.mjs")}
	programs["node"].Dir = nodePrograms
	for _, name := range []string{"sync", "asyncio"} {
		python := exec.Command(requirePython(t), "worker.py", name)
		python.Dir, python.Env = pythonPrograms, append(os.Environ(), pythonEnv(t)...)
		programs[name] = python
	}
	return programs
}

func startHolders(t *testing.T, template *exec.Cmd) holderProgram {
	program := &exec.Cmd{Path: template.Path, Args: template.Args, Dir: template.Dir, Env: template.Env, Stderr: t.Output()}
	stdin, _ := program.StdinPipe() // Start reports an error
	stdout, _ := program.StdoutPipe()
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = program.Process.Kill(), program.Wait() })
	var waiting sync.Map
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			addr, answer, _ := strings.Cut(lines.Text(), " ")
			answers, _ := waiting.Load(addr)
			answers.(chan string) <- answer
		}
	}()
	return func(addr, step string) string {
		if step == "cancel" || step == "close" {
			fmt.Fprintln(stdin, addr, step)
			return ""
		}
		answers := make(chan string)
		waiting.Store(addr, answers)
		fmt.Fprintln(stdin, addr, step)
		select {
		case answer := <-answers:
			return answer
		case <-exited:
			return "the program has exited"
		}
	}
}

func serveProxy(t *testing.T, proxy *late.Proxy, target string) (addr string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			if node, err := net.Dial("tcp", target); err == nil {
				go proxy.Serve(conn, node)
			}
		}
	}()
	return ln.Addr().String()
}
