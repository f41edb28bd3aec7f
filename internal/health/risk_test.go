package health

import (
	"strings"
	"testing"
)

func TestBareQuorumIsReportedWithItsRemedy(t *testing.T) {
	const prefix = "one more failure loses the quorum (group 1); restart the voters that are down, or replace them and run: "
	for _, c := range []struct{ nodes, down, want string }{
		{"a b", "", ""},
		{"a b c", "b c", ""},
		{"a b c d e", "e", ""},
		{"a b c d", "d", "coordd cluster remove d"},
		{"a b c d e", "d e", "coordd cluster remove d && coordd cluster remove e"},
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
