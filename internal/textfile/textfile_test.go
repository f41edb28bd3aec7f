package textfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAPasswordIsNotAltered(t *testing.T) {
	const refused = ""
	for content, want := range map[string]string{
		"\x80\xff\x00\xc3\n":   "\x80\xff\x00\xc3",
		"\uFEFF\x80\uFFFD\r\n": "\x80\uFFFD",
		"\xff\xfe\xe9\x00":     "é",
		"\xff\xfeodd":          refused,
		"\xfe\xff\xdc\x00":     refused,
	} {
		path := filepath.Join(t.TempDir(), "password")
		must(0, os.WriteFile(path, []byte(content), 0o600))
		got, err := ReadPassword(path)
		if got != want || want == refused && (err == nil || !strings.Contains(err.Error(), path)) {
			t.Errorf("%q: got %q (%v), want %q", content, got, err, want)
		}
	}
}
