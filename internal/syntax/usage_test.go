package syntax

import (
	"strings"
	"testing"
)

func TestWithout(t *testing.T) {
	for _, c := range []struct{ line, options, want string }{
		{"key [A] [B n] [C]", "", "key [A] [B n] [C]"},
		{"key [A] [B n] [C]", "B", "key [A] [C]"},
		{"key [A] [B n] [C]", "A B C", "key"},
		{"key [A | B n | C]", "A", "key [B n | C]"},
		{"key [A | B]", "A B", "key"},
		{"key <A n | B n> [C]", "B", "key A n [C]"},
		{"key <A | B | C>", "B", "key <A | C>"},
		{"key [A n [B] [C | D]]", "C", "key [A n [B] [D]]"},
		{"key [A n [B] [C | D]]", "A", "key"},
		{"key [A n member [member ...]] [AB]", "AB", "key [A n member [member ...]]"},
	} {
		if got := Without(c.line, strings.Fields(c.options)); got != c.want {
			t.Errorf("%q without %q: got %q, want %q", c.line, c.options, got, c.want)
		}
	}
}

func TestUsageAtEachFeatureVersion(t *testing.T) {
	usage := NewUsage("take", "key [OLD] [NEWER | NEWEST n]", map[string]int{"NEWER": 7, "NEWEST": 9})
	for version, want := range map[int]string{
		6:  "unknown option; usage: TAKE key [OLD]",
		7:  "unknown option; usage: TAKE key [OLD] [NEWER]",
		8:  "unknown option; usage: TAKE key [OLD] [NEWER]",
		9:  "NEWEST needs a value; usage: TAKE key [OLD] [NEWER | NEWEST n]",
		10: "NEWEST needs a value; usage: TAKE key [OLD] [NEWER | NEWEST n]",
	} {
		want = "ERR syntax error at 'newest': " + want
		if got := usage.At(version).SyntaxError([]string{"take", "k", "newest"}).Str; got != want {
			t.Errorf("version %d:\n got %s\nwant %s", version, got, want)
		}
	}
}
