package integration

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

var (
	localRow      = regexp.MustCompile(`(?m)^node-\d `)
	reshardNotice = regexp.MustCompile(`run: coordd (cluster reshard .*)`)
)

// runLocal runs coordd local with any number of nodes, and follows its advice to reshard if there is some.
func runLocal(t *testing.T, dir string, port int, flags string) (nodes int, resharded bool) {
	t.Helper()
	args := append([]string{"local", "--http-port", "0", "--port", strconv.Itoa(port), "--dir", dir}, strings.Fields(flags)...)
	l := &rig.LocalCluster{Process: cluster.Spawn(t, cluster.Spec{Name: "coordd local", Path: rig.Binary(t), Args: args}, filepath.Join(t.TempDir(), "log"))}
	defer l.Stop(t)
	l.AwaitOutput(t, "\nready\n")
	advice := reshardNotice.FindStringSubmatch(l.Output())
	if advice != nil {
		rig.MustRun(t, cluster.Spec{Path: rig.Binary(t), Args: append(strings.Fields(advice[1]), "--yes")})
	}
	return len(localRow.FindAllString(l.Output(), -1)), advice != nil
}

func TestLocalResumesItsNodes(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 5)
	runLocal(t, dir, port, "--nodes 5")
	if nodes, _ := runLocal(t, dir, port, ""); nodes != 5 {
		t.Errorf("%d of 5 nodes were resumed", nodes)
	}
	for _, node := range []string{"node-4", "node-5"} {
		if err := os.Rename(filepath.Join(dir, node), filepath.Join(dir, node+".old")); err != nil {
			t.Fatal(err)
		}
	}
	if nodes, _ := runLocal(t, dir, port, ""); nodes != 3 {
		t.Errorf("%d nodes run after two of 5 were moved away", nodes)
	}
}

func TestServePointsToLocalInItsDirectory(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 1)
	runLocal(t, dir, port, "--nodes 1")
	args := []string{"serve", "--port", strconv.Itoa(port), "--dir", dir}
	node := cluster.Spawn(t, cluster.Spec{Name: "coordd serve", Path: rig.Binary(t), Args: args}, filepath.Join(t.TempDir(), "log"))
	node.AwaitOutput(t, "run: coordd local --dir "+dir)
}

func TestLocalSaysHowToReshard(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	for _, run := range []struct {
		flags  string
		notice bool
	}{{"--nodes 1", false}, {"--groups 3", true}, {"", false}, {"--groups 2", true}, {"--groups 2", false}} {
		if nodes, notice := runLocal(t, dir, port, run.flags); nodes != 1 || notice != run.notice {
			t.Fatalf("%+v: %d nodes, notice=%v", run, nodes, notice)
		}
	}
}
