package main

import (
	"fmt"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// The short form of a run: everything is done and read. Whether something grows needs
// longer.
func TestSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a cluster under load")
	}
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	rep := &report{}
	soak(t.Context(), t, config{root: root, seed: 1, limit: 3 * time.Second, capacity: time.Second, readings: leastReadings, groups: 2}, rep)
	rep.print(t.Output())
	if len(rep.readings) != leastReadings {
		t.Errorf("%d readings, want %d", len(rep.readings), leastReadings)
	}
	if len(rep.Measures) != 3*len(measures) {
		t.Errorf("%d results, want %d measures of three nodes", len(rep.Measures), len(measures))
	}
	for _, m := range rep.Measures {
		if m.Max <= 0 {
			t.Errorf("node %d, %s: nothing was read", m.Node, m.Measure)
		}
	}
	if rep.Errors > 0 {
		t.Errorf("clients saw %d errors", rep.Errors)
	}
}

// Every sort of turn and visit runs against a server without an error.
func TestTurnsAndVisits(t *testing.T) {
	if testing.Short() {
		t.Skip("builds its own server")
	}
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	binary, err := cluster.Build(root, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	c := cluster.Start(t, cluster.Options{Binary: binary, Nodes: 1})
	l := newClients(t, 0, c.Nodes[0].Addr)
	r := &run{T: t, Cluster: c}
	r.prepare()
	w := l.newWorker(0, "all")
	for _, turn := range mix {
		turn.take(w)
		if !w.Connected() {
			t.Errorf("%s: the connection is gone", turn.name)
		}
	}
	w.Disconnect()
	for _, visit := range visits {
		visit.pay(w)
		w.Disconnect()
	}
	if n := l.meter.Errors.Load(); n > 0 {
		t.Errorf("%d errors", n)
	}
}

// The command line says what is wrong with it.
func TestParse(t *testing.T) {
	for _, c := range []struct {
		args []string
		good bool
	}{
		{nil, true},
		{[]string{"--minutes", "1.5", "--seed", "3", "--groups", "2", "--record", "f"}, true},
		{[]string{"--minutes", "0.5"}, false},
		{[]string{"--groups", "0"}, false},
		{[]string{"now"}, false},
	} {
		if _, err := parse(c.args); (err == nil) != c.good {
			t.Errorf("%q: %v", c.args, err)
		}
	}
}

// What is excused is not counted, and everything else is wrong.
func TestReportCounts(t *testing.T) {
	rep := &report{}
	rep.add(reading{Errors: 3, Elections: 1, Still: 2, Excused: true})
	rep.add(reading{Errors: 1, Excused: true})
	if wrong := rep.wrong(); wrong != nil || rep.Stills != 1 {
		t.Errorf("after what is excused: %q, stood still in %d", wrong, rep.Stills)
	}
	rep.add(reading{Errors: 2, Elections: 1})
	rep.Measures = []result{{Node: 1, Measure: "keys", Verdict: flat}, {Node: 2, Measure: "keys", Second: 100, Last: 200, Verdict: grows}}
	want := `["1 elections, and nobody was hurt" "clients saw 2 errors" "node 2, keys: GROWS, from 100 in the second quarter to 200 in the last"]`
	if got := fmt.Sprintf("%q", rep.wrong()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
