package clients

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// The programs of docs/guides/SERVICE.md end as that page says.
func TestSmallService(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	for language, program := range map[string]func(*testing.T) cluster.Spec{
		"Go": func(t *testing.T) cluster.Spec {
			path := filepath.Join(t.TempDir(), "service")
			if err := cluster.BuildProgram(".", "./smallservice", path); err != nil {
				t.Fatal(err)
			}
			return cluster.Spec{Path: path}
		},
		"Python": func(t *testing.T) cluster.Spec {
			return cluster.Spec{Path: requirePython(t), Args: []string{"small_service.py"}, Dir: pythonPrograms, Env: pythonEnv(t)}
		},
		"Node": func(t *testing.T) cluster.Spec {
			node := requireNodePackage(t)
			return cluster.Spec{Path: node, Args: []string{"small-service.mjs"}, Dir: unpackNodePackage(t, nodePrograms, "ioredis")}
		},
	} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			spec, node := program(t), rig.SingleNode(t)
			address := fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
			spec.Name, spec.Args = language, append(spec.Args, node.Addr, address)
			stopService(t, node, spec, address)
			failService(t, node, spec, address)
		})
	}
}

// awaitShown waits until the reply to a command contains a text.
func awaitShown(t *testing.T, node *cluster.Node, command, text string) {
	t.Helper()
	cluster.Poll(t, time.Minute, command+" to show "+text, func() error {
		if reply := wireReply(t, node, command); !strings.Contains(reply, text) {
			return fmt.Errorf("got %q", reply)
		}
		return nil
	})
}

func wireReply(t *testing.T, node *cluster.Node, command string) string {
	t.Helper()
	return string(node.Do(t, strings.Fields(command)...).Append(nil, resp.RESP2))
}

// stopService sends SIGTERM to a leader that is in the middle of a job.
func stopService(t *testing.T, node *cluster.Node, spec cluster.Spec, address string) {
	service := cluster.Spawn(t, spec, filepath.Join(t.TempDir(), "output"))
	awaitShown(t, node, "PICK svc:web", address)
	awaitShown(t, node, "EXISTS plans", ":1")
	response, err := http.Get("http://" + address)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("got %v (error: %v)", response, err)
	}
	response.Body.Close()
	node.Do(t, "QUEUEPUSH", "mail", "ann")
	service.AwaitOutput(t, "sending ann")
	if err := service.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code, err := service.ExitCode(time.Minute); code != 0 || !strings.Contains(service.Output(), "sent ann") {
		t.Errorf("exit code %d (error: %v):\n%s", code, err, service.Output())
	}
	for command, want := range map[string]string{
		"PICKINFO svc:web FULL": "*0\r\n",
		"EXISTS planner":        ":0\r\n",
		"QUEUESCAN 0 FULL":      "finished\r\n:1\r\n",
	} {
		if got := wireReply(t, node, command); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

// failService makes one task of the service fail, which must end the others and be recorded.
func failService(t *testing.T, node *cluster.Node, spec cluster.Spec, address string) {
	service := cluster.Spawn(t, spec, filepath.Join(t.TempDir(), "output"))
	awaitShown(t, node, "PICK svc:web", address)
	node.Do(t, "SET", "plans", "no number")
	if code, err := service.ExitCode(time.Minute); code != 1 {
		t.Errorf("exit code %d (error: %v):\n%s", code, err, service.Output())
	}
	if got := wireReply(t, node, "PICKINFO svc:web FULL"); !strings.Contains(got, "not an integer") {
		t.Errorf("the record is %q", got)
	}
}
