package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// Every kind of port, in every place that takes an address, with and without authenticated peers and HTTPS.
func TestWrongKindOfPortIsNamed(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("a secret of sufficient length for a test"), 0o600); err != nil {
		t.Fatal(err)
	}
	for https, peerFlags := range map[string][]string{"no": nil, "yes": {"--cluster-secret-file", secret}} {
		c := rig.StartTLS(t, 1, append(peerFlags, "--http-addr", "127.0.0.1:0", "--http-tls", https, "--dns-addr", "127.0.0.1:0")...)
		n := c.Nodes[0]
		addrs := map[string]string{
			"a client port": n.Addr, "a TLS client port": c.Secure[0], "a peer port": n.PeerAddr,
			"an HTTP port": n.Do(t, "CONFIG", "GET", "http-addr").Elems[1].Str, "a DNS port": dnsAddr(t, n),
		}
		var notPeers, messages []string
		for kind, addr := range addrs {
			if kind != "a client port" {
				requireComplaint(t, "status --addr "+addr, addr+" is "+kind, "client port")
				requireComplaint(t, "lock --addr "+addr+" name -- true", addr+" is "+kind, "client port")
			}
			if kind != "an HTTP port" {
				requireComplaint(t, "health http://"+addr+"/readyz", addr+" is "+kind, "needs the HTTP port")
			}
			if kind != "a peer port" {
				notPeers = append(notPeers, addr)
				messages = append(messages, addr+": this is "+kind+", but join needs the peer port")
			}
		}
		requireComplaint(t, "import --dry-run --from "+n.PeerAddr+" --addr "+n.Addr, n.PeerAddr+" is a peer port")
		args := append(peerFlags, "--port", fmt.Sprint(cluster.FreePorts(t, 1)), "--join", strings.Join(notPeers, ","))
		joiner := cluster.Spawn(t, cluster.Spec{Name: "joiner", Path: rig.Binary(t), Dir: t.TempDir(), Args: args}, filepath.Join(t.TempDir(), "log"))
		for _, message := range messages {
			joiner.AwaitOutput(t, message)
		}
		joiner.Kill()
	}
}

func requireComplaint(t *testing.T, line string, wanted ...string) {
	t.Helper()
	_, diag, code, err := cluster.Run(cluster.Spec{Path: rig.Binary(t), Args: strings.Fields(line)}, "", time.Minute)
	for _, text := range wanted {
		if err != nil || code == 0 || !strings.Contains(diag, text) {
			t.Errorf("coordd %s: exit status %d, %v, %q; want %q", line, code, err, diag, text)
		}
	}
}
