package integration

import (
	"path/filepath"
	"testing"
	"time"

	"coordd/integration/internal/load"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const proofRun = 2 * time.Second

// plainKinds are those that a real Redis has.
func plainKinds() []load.Kind {
	return []load.Kind{load.Registers(), load.Counters(), load.Lists()}
}

// The workload finds no fault where there is none: one redis-server that
// nobody hurts is linearizable. What was seen last can be kept all the same, for who has
// found something else.
func TestWorkloadAcceptsOneRedis(t *testing.T) {
	short.Skip(t)
	t.Setenv("COORDD_ARTIFACTS", t.TempDir())
	w := load.Start(t, seed(t), plainKinds(), cluster.StartRedis(t))
	rig.LetRun(t, proofRun, w.Failed)
	v := finish(t, w)
	for _, k := range plainKinds() {
		if v.Judged[k.Name] == 0 {
			t.Errorf("no operation on a %s was judged", k.Name)
		}
	}
	kept := w.Keep()
	for _, k := range plainKinds() {
		for _, form := range []string{"jsonl", "html"} {
			files, err := filepath.Glob(filepath.Join(kept, k.Name+":*."+form))
			if err != nil || len(files) < load.KeysPerKind {
				t.Errorf("%s: %d histories as %s are kept, %v", k.Name, len(files), form, err)
			}
		}
	}
}

// And it finds every fault at once where there are two servers that do not
// know of one another.
func TestWorkloadRefusesTwoRedises(t *testing.T) {
	short.Skip(t)
	w := load.Start(t, seed(t), plainKinds(), cluster.StartRedis(t), cluster.StartRedis(t))
	rig.LetRun(t, proofRun, w.Failed)
	if v := w.Finish(); len(v.Faults) < len(plainKinds())*load.KeysPerKind {
		t.Errorf("only these keys were found out: %q", v.Faults)
	}
}

// finish stops a workload and reports what it saw.
func finish(t *testing.T, w *load.Workload) load.Verdict {
	t.Helper()
	v := w.Finish()
	for _, fault := range v.Faults {
		t.Error(fault)
	}
	t.Logf("operations judged: %v over %d keys", v.Judged, v.Keys)
	return v
}
