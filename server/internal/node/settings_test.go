package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/server/internal/settings"
)

func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func resolve(t *testing.T, args, environ []string) (settings.Settings, settings.Values) {
	t.Helper()
	flags := map[string]string{}
	for pair := range slices.Chunk(args, 2) {
		flags[strings.TrimPrefix(pair[0], "--")] = pair[1]
	}
	values, err := settings.FromProcess(flags, environ, "")
	if err != nil {
		t.Fatal(err)
	}
	s, err := values.Parse(settings.ExternalTLS{})
	if err != nil {
		t.Fatal(err)
	}
	return s, values
}

func mustParse(t *testing.T, args []string) settings.Settings {
	t.Helper()
	s, _ := resolve(t, args, nil)
	return s
}
