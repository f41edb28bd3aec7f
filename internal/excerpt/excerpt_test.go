package excerpt

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestDistinct(t *testing.T) {
	pad := strings.Repeat
	long := pad("-", 100)
	for name, c := range map[string]struct{ texts, want []string }{
		"none":        {nil, nil},
		"short":       {[]string{"b", "", "0123456789"}, []string{"b", "", "0123456789"}},
		"one":         {[]string{long}, []string{pad("-", 10) + "~"}},
		"equal":       {[]string{long, long}, []string{pad("-", 10) + "~", pad("-", 10) + "~"}},
		"a character": {[]string{"a" + pad("é", 9)}, []string{"aéééé~"}},
		"the middle": {
			[]string{long + "2" + long, long + "1" + long},
			[]string{pad("-", 10) + "~" + pad("-", 24) + "2" + pad("-", 15) + "~", pad("-", 10) + "~" + pad("-", 24) + "1" + pad("-", 15) + "~"},
		},
	} {
		if got := Distinct(c.texts, 10, "~"); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDifferentTextsHaveDifferentExcerpts(t *testing.T) {
	piece := rapid.SampledFrom([]string{"a", "b", "é", "è", strings.Repeat("-", 70), strings.Repeat("€", 30)})
	text := rapid.Map(rapid.SliceOfN(piece, 0, 6), func(pieces []string) string { return strings.Join(pieces, "") })
	rapid.Check(t, func(t *rapid.T) {
		texts := rapid.SliceOfNDistinct(text, 0, 60, rapid.ID).Draw(t, "texts")
		excerpts := Distinct(texts, 10, "~")
		for i, excerpt := range excerpts {
			if first := slices.Index(excerpts, excerpt); first != i || !utf8.ValidString(excerpt) {
				t.Fatalf("%q and %q became %q", texts[first], texts[i], excerpt)
			}
		}
	})
}
