package settings

import (
	"slices"
	"strings"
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

// Nodes of different releases must derive the same key from a file.
func TestASecretKeepsItsBytes(t *testing.T) {
	for content, want := range map[string][]string{
		"\x80\xff\r\x00\xc3":     {"\x80\xff\r\x00\xc3"},
		"\x80\xff\n\x00\xc3\xc3": {"\x80\xff", "\x00\xc3\xc3"},
		"\xff\xfek\x00":          {"\xff\xfek\x00"},
		"\xff\xfek\nk":           {"\xff\xfek", "k"},
		"\uFEFFone\ntwo":         {"\uFEFFone", "two"},
	} {
		if got, err := readSecretLines(writeFile(t, "secret", content)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q (%v), want %q", content, got, err, want)
		}
	}
	path := writeFile(t, "secret", "\xff\xfe\x00\xdc\x00\xdc\nk")
	if got, err := readSecretLines(path); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("invalid UTF-16 gives %q (%v)", got, err)
	}
}
