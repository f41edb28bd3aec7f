package admin

import (
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/resp"
)

// MEMORY STATS holds what clients read out of it, and its sums are right.
func TestMemoryStats(t *testing.T) {
	r := newRig(t)
	r.ask(t, "", "SET a 1")
	r.ask(t, "", "SET b 1")
	reply, err := r.Do("", resp.RESP2, []string{"MEMORY", "STATS"})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]resp.Reply{}
	for i := 0; i < len(reply.Elems); i += 2 {
		got[reply.Elems[i].Str] = reply.Elems[i+1]
	}
	if got["keys.count"].Int != 2 || len(got["db.0"].Elems) != 4 {
		t.Errorf("keys.count %d, db.0 %v", got["keys.count"].Int, got["db.0"])
	}
	total := got["total.allocated"].Int
	if total <= 0 || got["peak.allocated"].Int < total || got["overhead.total"].Int+got["dataset.bytes"].Int != total {
		t.Errorf("peak %d, total %d, overhead %d, dataset %d", got["peak.allocated"].Int, total, got["overhead.total"].Int, got["dataset.bytes"].Int)
	}
}

// The doctor names a client that does not read.
func TestMemoryDoctor(t *testing.T) {
	r := newRig(t)
	if got := r.ask(t, "", "MEMORY DOCTOR"); strings.Contains(got, "Client") {
		t.Errorf("without reason: %s", got)
	}
	r.Conn("slow", resp.RESP2).Client = core.NewClient(core.ClientConfig{ID: 99, Buffers: func() (int, int) { return 1, 64 << 20 }})
	if got := r.ask(t, "", "MEMORY DOCTOR"); !strings.Contains(got, "Client id=99 has 64.00M") {
		t.Error(got)
	}
}

func TestMallocStats(t *testing.T) {
	if got := newRig(t).ask(t, "", "MEMORY MALLOC-STATS"); !strings.Contains(got, "heap/objects ") {
		t.Error(got)
	}
}

func TestMemoryDoctorTellsGapsFromFreeMemory(t *testing.T) {
	const mb = 1 << 20
	for m, want := range map[memory]string{
		{mapped: 265 * mb, heap: 200 * mb, gaps: 30 * mb}: "",
		{mapped: 265 * mb, heap: 40 * mb, gaps: 5 * mb}:   "MEMORY PURGE",
		{mapped: 265 * mb, heap: 40 * mb, gaps: 213 * mb}: "fragmented",
	} {
		got := m.advice()
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%+v: got %q, want %q", m, got, want)
		}
	}
}
