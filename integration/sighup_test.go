package integration

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// sighupUntilLogged sends SIGHUP until the process has logged text once more.
func sighupUntilLogged(t *testing.T, p *cluster.Process, text string) {
	t.Helper()
	before := strings.Count(p.Output(), text)
	cluster.Poll(t, cluster.ReadyWithin, text, func() error {
		if strings.Count(p.Output(), text) > before {
			return nil
		}
		return errors.Join(p.Signal(syscall.SIGHUP), errors.New(p.Output()))
	})
}

func TestSIGHUPReloadsCertificates(t *testing.T) {
	t.Parallel()
	c := rig.NewTLS(t, 2, "--log-level", "info")
	n, config := c.Nodes[0], c.CA.Client(t, c.Own)
	n.Env = append(n.Env, "COORDD_MISSPELT=1") // its warning shows that main has begun
	n.Start(t)
	n.Process().AwaitOutput(t, "COORDD_MISSPELT")
	sighupUntilLogged(t, n.Process(), "reloaded TLS certificates") // while it waits for its peer
	c.StartAll(t)
	n.WaitReady(t)

	open := c.Dial(t, 0, config)
	c.CA.Renew(t, c.Own, rig.NextHour())
	sighupUntilLogged(t, n.Process(), "reloaded TLS certificates")
	if c.Dial(t, 0, config).ShownBy().Equal(open.ShownBy()) {
		t.Error("the old certificate is still in use")
	}
	if err := os.Remove(c.Own.File); err != nil {
		t.Fatal(err)
	}
	sighupUntilLogged(t, n.Process(), "cannot reload")
	rig.RequireReply(t, c.Dial(t, 0, config), "PONG", "PING")
	rig.RequireReply(t, open, "PONG", "PING")
}

func TestSIGHUPReachesLocalNodes(t *testing.T) {
	t.Parallel()
	l := rig.StartLocal(t, t.TempDir(), cluster.FreePorts(t, 3), "--", "--log-level", "info")
	sighupUntilLogged(t, l.Process, "no certificates to reload")
	for _, n := range l.Nodes {
		n.Do(t, "SET", "k", "v")
	}
}
