package node

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/resp"
	"coordd/server/internal/logging"
)

// startInContainer starts a node that believes in a memory limit, and returns the path of its log.
func startInContainer(t *testing.T, limit int64) (*Node, string) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	opts := Options{Log: logging.NewQueue(slog.NewTextHandler(log, nil))}
	for _, ln := range []*net.Listener{&opts.Listener, &opts.PeerListener} {
		if *ln, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	n, err := New(mustParse(t, []string{"--dir", t.TempDir(), "--addr", opts.Listener.Addr().String(), "--peer-addr", opts.PeerListener.Addr().String()}), opts)
	if err != nil {
		t.Fatal(err)
	}
	n.status.ContainerLimit, n.clientLimit.Container = limit, limit
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		n.Close()
		n.Wait()
	})
	return n, log.Name()
}

func TestContainerLimitWithoutMaxMemory(t *testing.T) {
	const want = "set maxmemory to 64mb"
	n, log := startInContainer(t, 256<<20)
	if logged, _ := os.ReadFile(log); !strings.Contains(string(logged), want) {
		t.Errorf("logged %s", logged)
	}
	if got := n.status.Health(t.Context()).Nodes[0].Warning; !strings.Contains(got, want) {
		t.Errorf("the status has the warning %q", got)
	}
}

func TestContainerLimitLowersMaxClients(t *testing.T) {
	n, _ := startInContainer(t, 1<<20)
	dial := func() *resp.Client {
		conn, err := net.Dial("tcp", n.settings.Addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return resp.NewClient(conn)
	}
	expect := func(c *resp.Client, command, want string) {
		t.Helper()
		if got, err := c.Do(strings.Fields(command)...); err != nil || !strings.Contains(got.Str, want) {
			t.Fatalf("%s: got %q (error: %v), want %q", command, got.Str, err, want)
		}
	}
	operator := dial()
	expect(operator, "INFO clients", "maxclients:16\r")
	expect(operator, "CONFIG SET maxclients 100 requirepass pw", "OK")
	expect(operator, "INFO clients", "maxclients:16\r")
	for range 20 {
		expect(dial(), "PING", "NOAUTH")
	}
	for range 15 {
		expect(dial(), "AUTH pw", "OK")
	}
	if got, err := dial().Receive(); got.Str != "ERR max number of clients reached" {
		t.Errorf("a further connection got %q (error: %v)", got.Str, err)
	}
}
