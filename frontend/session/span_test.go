package session

import (
	"strings"
	"testing"

	"coordd/frontend/block"
	"coordd/resp"
)

func TestCommandsAcrossGroupsAreCounted(t *testing.T) {
	for pipelines, want := range map[string]uint64{ // commas separate what is sent at different times
		"GET A":                           0,
		"GET A,SET B 1":                   0,
		"SET A 1\nGET A\nMGET A A":        0,
		"PING\nGET B\nnonsense":           0,
		"MULTI\nINCR B\nEXEC":             0,
		"MSET A 1 B 2":                    1,
		"MGET A B,GET A":                  1,
		"DBSIZE":                          1,
		"GET A\nGET B\nGET A":             3,
		"SET A 1\nPING\nSET B 1":          2,
		"MULTI\nINCR A\nINCR B\nEXEC":     4,
		"MULTI,INCR A,INCR B,EXEC,INCR A": 4,
		"BLPOP A B 0":                     1,
		"BLPOP B 0":                       0,
	} {
		r := newCrossingRig(t, 3)
		r.setWaiter(func(block.Request) block.Outcome { return block.Outcome{State: block.Served, Reply: resp.OK} })
		for pipeline := range strings.SplitSeq(pipelines, ",") {
			r.serve(r.names.Replace(pipeline))
		}
		if got := r.handler.Stats().AcrossGroups; got != want {
			t.Errorf("%q: counted %d, want %d", pipelines, got, want)
		}
	}
}

func TestNothingIsAcrossOneGroup(t *testing.T) {
	r := newCrossingRig(t, 1)
	r.serve("MSET a 1 b 2\nDBSIZE\nFLUSHALL\nMULTI\nINCR a\nINCR b\nEXEC")
	if got := r.handler.Stats().AcrossGroups; got != 0 {
		t.Errorf("counted %d", got)
	}
}
