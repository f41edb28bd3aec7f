package node

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestContainerLimitWithoutMaxMemory(t *testing.T) {
	const want = "set maxmemory to 64mb"
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	opts := Options{LogHandler: slog.NewTextHandler(log, nil)}
	for _, ln := range []*net.Listener{&opts.Listener, &opts.PeerListener} {
		if *ln, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	n, err := New(mustParse(t, []string{"--dir", t.TempDir(), "--addr", opts.Listener.Addr().String(), "--peer-addr", opts.PeerListener.Addr().String()}), opts)
	if err != nil {
		t.Fatal(err)
	}
	n.status.ContainerLimit = 256 << 20
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer n.Wait()
	defer n.Close()
	if logged, _ := os.ReadFile(log.Name()); !strings.Contains(string(logged), want) {
		t.Errorf("logged %s", logged)
	}
	if got := n.status.Health(t.Context()).Nodes[0].Warning; !strings.Contains(got, want) {
		t.Errorf("the status has the warning %q", got)
	}
}
