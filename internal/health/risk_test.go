package health

import (
	"strings"
	"testing"
)

func TestBareQuorumIsReportedWithItsRemedy(t *testing.T) {
	const prefix = "one more failure loses the quorum (group 1); restart the voters that are down, or replace them and "
	for _, c := range []struct{ nodes, down, want string }{
		{"a b", "", ""},
		{"a b c", "b c", ""},
		{"a b c d e", "e", ""},
		{"a b c d", "d", "send from your program: CLUSTER FORGET d"},
		{"a b c d e", "d e", "send from your program: CLUSTER FORGET d, then CLUSTER FORGET e"},
	} {
		r := assess(c.nodes, func(f fixture) {
			for id := range strings.FieldsSeq(c.down) {
				delete(f.views, id)
			}
		})
		if _, got, _ := strings.Cut(strings.Join(r.Problems, "\n"), prefix); got != c.want {
			t.Errorf("%s with %q down: %q", c.nodes, c.down, r.Problems)
		}
	}
}

func TestRemovalIsAdvisedAtAClientPort(t *testing.T) {
	nodes := []Node{{ID: "portless", Up: true}, {ID: "down", Addr: "a:1"}, {ID: "b", Addr: "b:1", Up: true}, {ID: "c", Addr: "c:1", Up: true}}
	for reporter, via := range map[string]string{"portless": "b:1", "c": "c:1"} {
		r := Report{ReportedBy: reporter, Nodes: nodes}
		remove := "coordd cluster remove --addr " + via
		if got, want := r.howToRemove([]string{"x", "y"}), "run: "+remove+" x && "+remove+" y"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
