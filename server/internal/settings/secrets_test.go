package settings

import (
	"slices"
	"testing"
)

func TestCommentsAreNotSecrets(t *testing.T) {
	for content, want := range map[string][]string{
		"# production\none\n  #two\nthree":      {"one", "three"},
		"\uFEFF# production\r\none\r\n":         {"one"},
		"\uFEFF\r\none":                         {"one"},
		"; a note\n// a note\n//Qx\n;Qx":        {"//Qx", ";Qx"},
		"-----BEGIN X-----\nk\n-----END X-----": {"k"},
		"\xff\xfe#\x00\n\x00k\x00\n\x00":        {"k"},
		"#1234567\n":                            {"#1234567"},
		"#generated!7\n":                        {"#generated!7"},
		"# put the secret here\n":               nil,
		"####################\n":                nil,
	} {
		s := mustParse(t, []string{"--cluster-secret-file", writeFile(t, "secret", content)})
		if got := WithoutComments(s.Secrets); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
}
