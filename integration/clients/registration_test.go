//go:build linux

package clients

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const (
	serviceTTL = 3 * time.Second
	// serviceError is the text of the error with which a service fails.
	serviceError = "the database is gone"
)

// A service is the program of one package. It registers the member "a" in a pool, prints "registered", waits for an
// item of the list POOL:end, prints "ending", and then ends its registration and itself as its last argument says.
type service struct {
	name    string
	dir     string
	command []string
}

func services(t *testing.T) []service {
	program := filepath.Join(t.TempDir(), "service")
	if err := cluster.BuildProgram(".", "./service", program); err != nil {
		t.Fatal(err)
	}
	return []service{
		{"go", ".", []string{program}},
		{"node", nodePrograms, []string{requireNodePackage(t), "service.mjs"}},
		{"sync", pythonPrograms, []string{requirePython(t), "service.py", "sync"}},
		{"asyncio", pythonPrograms, []string{cluster.CondaPython(t), "service.py", "asyncio"}},
	}
}

// runningService has a pool of its own.
type runningService struct {
	*cluster.Process
	node *cluster.Node
	pool string
}

func (s service) start(t *testing.T, node *cluster.Node, ending string) runningService {
	pool := t.Name()
	args := slices.Concat(s.command[1:], []string{node.Addr, pool, fmt.Sprint(serviceTTL.Seconds()), ending})
	spec := cluster.Spec{Name: s.name, Path: s.command[0], Args: args, Dir: s.dir, Env: pythonEnv(t)}
	p := cluster.Spawn(t, spec, filepath.Join(t.TempDir(), "output"))
	p.AwaitOutput(t, "registered\n")
	return runningService{p, node, pool}
}

func (r runningService) end(t *testing.T) { r.node.Do(t, "LPUSH", r.pool+":end", "now") }

// requireExit also checks that the error of a service that fails is not hidden.
func (r runningService) requireExit(t *testing.T, want int, within time.Duration) {
	t.Helper()
	if code, err := r.ExitCode(within); code != want || err != nil {
		t.Fatalf("exit code %d, %v; want %d", code, err, want)
	}
	if out := r.Output(); want == 1 && !strings.Contains(out, serviceError) && !strings.Contains(out, "udcff") {
		t.Errorf("the error is missing from:\n%s", out)
	}
}

// record returns the member's state and reason, or "" if the pool does not list it.
func (r runningService) record(t *testing.T) string {
	members := r.node.Do(t, "PICKINFO", r.pool, "FULL").Elems
	if len(members) == 0 {
		return ""
	}
	info := map[string]string{}
	for field := range slices.Chunk(members[1].Elems, 2) {
		info[field[0].Str] = field[1].Str
	}
	return strings.TrimSpace(info["state"] + " " + info["reason"])
}

func (r runningService) requireRecord(t *testing.T, pattern string) {
	t.Helper()
	if got := r.record(t); !regexp.MustCompile("^" + pattern + "$").MatchString(got) {
		t.Errorf("the record is %q, want %q", got, pattern)
	}
}

func (r runningService) awaitExpiry(t *testing.T) {
	t.Helper()
	cluster.Poll(t, clientsWithin, "the member to expire", func() error {
		if got := r.record(t); got == "up" {
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

func startServiceNode(t *testing.T) *cluster.Node {
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1})
	c.WaitUpgraded(t)
	return c.Nodes[0]
}

// Each way in which a registration ends leaves the right record: none, failed with the cause, or expired.
func TestRegistrationEnds(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const (
		python  = "sync asyncio"
		failed  = `failed (\w+Error: )?` + serviceError
		expired = "expired .*"
	)
	all, node := services(t), startServiceNode(t)
	for _, c := range []struct {
		ending, only string // only names the services that have the ending, if not all do
		code         int
		record       string
	}{
		{"leave", "", 0, ""},
		{"block", python + " node", 0, ""},
		{"exit-0", python, 0, ""},
		{"exit-143", python, 143, ""},
		{"interrupt", python, 0, ""},
		{"cancel", python, 0, ""},
		{"leave-and-error", python, 1, ""},
		{"lease", "", 0, ""},
		{"lease-cancel", python + " node", 0, ""},
		{"finally", "go", 2, ""}, // the package cannot see the panic
		{"finally", "node", 1, ""},
		{"fail", "", 0, "failed " + serviceError},
		{"fail-and-leave", "", 1, "failed " + serviceError},
		{"error", "go", 1, failed},
		{"error", python + " node", 1, `failed \w+Error: ` + serviceError},
		{"lease-error", "", 1, failed},
		{"exit-3", python, 3, "failed SystemExit: 3"},
		{"group", python, 1, "failed .*RuntimeError: " + serviceError},
		{"unencodable", python, 1, `failed RuntimeError: \\udcff`},
		{"uncaught", "go", 2, expired},
		{"uncaught", python + " node", 1, expired},
		{"return", "", 0, expired},
		{"close", "", 0, expired},
	} {
		for _, s := range all {
			if !slices.Contains(strings.Fields(cmp.Or(c.only, s.name)), s.name) {
				continue
			}
			t.Run(c.ending+"/"+s.name, func(t *testing.T) {
				t.Parallel()
				r := s.start(t, node, c.ending)
				r.end(t)
				r.requireExit(t, c.code, clientsWithin)
				if c.record == expired {
					r.awaitExpiry(t)
				}
				r.requireRecord(t, c.record)
			})
		}
	}
}

// What happens around a service: its death, a successor, and a server that does not take its failure.
func TestRegistrationEndsAmidFaults(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node, restricted := startServiceNode(t), startServiceNode(t)
	restricted.Do(t, "ACL", "SETUSER", "default", "-poolfail")
	faults := map[string]func(*testing.T, service){
		"no permission": func(t *testing.T, s service) {
			r := s.start(t, restricted, "error")
			r.end(t)
			r.requireExit(t, 1, clientsWithin)
			if left := restricted.Do(t, "EXISTS", r.pool).Int; left != 0 || strings.Contains(strings.ToLower(r.Output()), "poolfail") {
				t.Errorf("%d keys are left, and it printed:\n%s", left, r.Output())
			}
		},
		"SIGKILL": func(t *testing.T, s service) {
			r := s.start(t, node, "block")
			r.Kill()
			r.awaitExpiry(t)
			r.requireRecord(t, "expired .*")
		},
		"successor": func(t *testing.T, s service) {
			r := s.start(t, node, "error")
			lease := node.Do(t, "LEASE", "GRANT", "600000")
			id := cmp.Or(lease.Str, fmt.Sprint(lease.Int))
			node.Do(t, "LEASE", "DO", id, "SADD", r.pool, "a")
			node.Do(t, "PEXPIREMEMBER", r.pool, "a", "600000")
			r.end(t)
			r.requireExit(t, 1, clientsWithin)
			r.requireRecord(t, "up")
			node.Do(t, "LEASE", "REVOKE", id)
			r.requireRecord(t, "")
		},
		"outage": func(t *testing.T, s service) {
			r := s.start(t, startServiceNode(t), "outage") // it waits a second, and fails
			r.end(t)
			r.AwaitOutput(t, "ending\n")
			r.node.Pause(t)
			defer r.node.Resume(t)
			r.requireExit(t, 1, leavesWithin)
		},
	}
	runEach(t, services(t), faults)
}

// A service that loses its registration logs why, and registers again.
func TestRegistrationLossIsLogged(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := startServiceNode(t)
	runEach(t, services(t), map[string]func(*testing.T, service){
		"removed": func(t *testing.T, s service) {
			r := s.start(t, node, "leave")
			if declared := node.Do(t, "POOLDECLARE", r.pool); declared.IsError() || declared.Int != 0 {
				t.Errorf("registering has not declared the pool: %v", declared)
			}
			node.Do(t, "SREM", r.pool, "a")
			r.AwaitOutput(t, "added again: another client removed or replaced it")
		},
		"revoked": func(t *testing.T, s service) {
			r := s.start(t, startServiceNode(t), "leave")
			id := r.node.Do(t, "LEASE", "LIST", "0").Elems[1].Elems[0].Elems[1]
			r.node.Do(t, "LEASE", "REVOKE", cmp.Or(id.Str, fmt.Sprint(id.Int)))
			r.AwaitOutput(t, "added again: another client revoked its lease")
		},
		"paused": func(t *testing.T, s service) {
			r := s.start(t, node, "leave")
			r.Signal(syscall.SIGSTOP)
			r.awaitExpiry(t)
			r.Signal(syscall.SIGCONT)
			r.AwaitOutput(t, "added again: no heartbeat was confirmed within its TTL")
		},
		"refused": func(t *testing.T, s service) {
			r := s.start(t, startServiceNode(t), "leave")
			r.node.Do(t, "ACL", "SETUSER", "default", "-lease", "-pexpiremember")
			r.awaitExpiry(t)
			r.node.Do(t, "ACL", "SETUSER", "default", "+lease", "+pexpiremember")
			out := r.AwaitOutput(t, "added again: ")
			if !regexp.MustCompile("added again: no heartbeat was confirmed .*no permissions").MatchString(out) {
				t.Errorf("the cause is missing from:\n%s", out)
			}
		},
	})
}

func runEach(t *testing.T, all []service, tests map[string]func(*testing.T, service)) {
	for name, test := range tests {
		for _, s := range all {
			t.Run(name+"/"+s.name, func(t *testing.T) {
				t.Parallel()
				test(t, s)
			})
		}
	}
}
