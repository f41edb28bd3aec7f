package clients

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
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

func TestLateRequestsOfThePackages(t *testing.T) { runOnThePackages(t, late.Cases(), holderPrograms) }

func TestErrorRepliesToThePackages(t *testing.T) {
	runOnThePackages(t, late.ErrorCases(), holderPrograms)
}

func TestFailingJobsOfThePackages(t *testing.T) { runOnThePackages(t, late.JobCases(), workerPrograms) }

func TestFailingJobsOfThePackagesWithARestrictedUser(t *testing.T) {
	runOnThePackages(t, late.RestrictedJobCases(), workerPrograms)
}

func TestFailingJobsOfThePackagesWithASelector(t *testing.T) {
	runOnThePackages(t, late.SelectorJobCases(), workerPrograms)
}

// A holder program reads lines of the form "address step", and answers each with "address answer". It has a client
// for each address. Each kind of hold has its own process: on a busy machine, one event loop takes longer than a TTL to
// open the connections of all cases. Together they take a whole core, so these tests are not parallel.
func runOnThePackages(t *testing.T, cases []late.Case, programs func(*testing.T) map[string]*exec.Cmd) {
	short.Skip(t)
	args := []string{"--groups", "3", "--advertise", "127.0.0.1:1"} // so clients keep to their proxies
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: args})
	c.WaitUpgraded(t)
	for name, program := range programs(t) {
		t.Run(name, func(t *testing.T) {
			cases := slices.DeleteFunc(slices.Clone(cases), func(c late.Case) bool { return name == "asyncio" && c.Kind == late.Uncancelled })
			holders := map[string]func(addr, step string) string{}
			for _, lateCase := range cases {
				if holders[lateCase.Kind] == nil {
					holders[lateCase.Kind] = startHolders(t, program)
				}
			}
			var all sync.WaitGroup
			defer all.Wait()
			for i, lateCase := range cases {
				if lateCase.Alone {
					all.Wait()
				}
				proxy, operator := &late.Proxy{}, c.Nodes[0].Dial(t)
				addr, ask := serveProxy(t, proxy, c.Nodes[0].Addr), holders[lateCase.Kind]
				all.Go(func() {
					if err := lateCase.Run(name+strconv.Itoa(i), func(step string) string { return ask(addr, step) }, proxy, operator); err != nil {
						t.Error(err)
					}
				})
			}
		})
	}
}

// It is not parallel, because its scripts take a whole core.
func TestSlowCommandsBesideThePackages(t *testing.T) {
	short.Skip(t)
	args := []string{"--groups", "3", "--advertise", "127.0.0.1:1", "--script-max-steps", "100000000000", "--request-timeout", "1m"}
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: args})
	c.WaitUpgraded(t)
	busy, loops := c.Nodes[0].Dial(t), 10e6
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
		ask := startHolders(t, program)
		for i, slowCase := range stall.Cases() {
			proxy, operator := &late.Proxy{}, c.Nodes[0].Dial(t)
			addr := serveProxy(t, proxy, c.Nodes[0].Addr)
			runs = append(runs, func() {
				holder := func(step string) string { return ask(addr, step) }
				if err := slowCase.Run(late.SlowTag+name+strconv.Itoa(i), holder, proxy, operator); err != nil {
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

func startHolders(t *testing.T, template *exec.Cmd) (ask func(addr, step string) string) {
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
