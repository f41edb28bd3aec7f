package upgrade

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// testJournal takes a directory with several groups back and forth between the binaries.
func (b binaries) testJournal(t *testing.T) {
	t.Parallel()
	for _, logStore := range logStores {
		t.Run(logStore, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Binary: b.old, Nodes: 1, Args: []string{"--groups", "4", "--raft-log", logStore}})
			n := c.Nodes[0]
			var written []cluster.Dataset
			writeAndCrash := func(next string) {
				t.Helper()
				written = append(written, cluster.Dataset{Prefix: fmt.Sprint("step", len(written)), Keys: 200})
				written[len(written)-1].Write(t, n.Addr)
				crashAndVerify(t, n, next, nil)
				for _, d := range written {
					d.Verify(t, n.Addr)
				}
			}
			n.Env = []string{b.HoldVersion()}
			writeAndCrash(b.new)
			writeAndCrash(b.old)
			n.Env = nil
			writeAndCrash(b.new)
			c.WaitUpgraded(t)
			cluster.Poll(t, cluster.ReadyWithin, "the journal", func() error {
				text, err := os.ReadFile(filepath.Join(n.Dir, "node.json"))
				if err == nil && !strings.Contains(string(text), `"format": 3`) {
					err = errors.New(string(text))
				}
				return err
			})
			writeAndCrash(b.new)

			n.Kill(t)
			stdout, stderr, code, err := cluster.Run(cluster.Spec{Path: b.old, Args: []string{"check", n.Dir}}, "", cluster.ReadyWithin)
			if err != nil || code == 0 || !strings.Contains(stdout+stderr, "newer") {
				t.Errorf("the release's coordd check: exit code %d, %v\n%s%s", code, err, stdout, stderr)
			}
		})
	}
}
