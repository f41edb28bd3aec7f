package rebalance

import (
	"strings"
	"testing"
)

func TestFindNode(t *testing.T) {
	addrs := map[string][]string{"abcd01": {"127.0.0.1:1", "a:2"}, "abcd02": {"Host:1"}, "2fff03": nil}
	for name, want := range map[string]string{
		"abcd01": "=abcd01", "2FFF": "=2fff03", "a:2": "=abcd01", "localhost:1": "=abcd01", "host:1": "=abcd02",
		"abcd": "ambiguous", "2": "at least 4", "": "at least 4", "host:2": "unknown node",
	} {
		id, err := findNode(addrs, name)
		got := "=" + id
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}
