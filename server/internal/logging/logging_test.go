package logging

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/server/internal/settings"
)

func TestAMessageThatCannotReachTheFileGoesToStandardError(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "logs")
	var s settings.Settings
	s.LogFile = filepath.Join(dir, "node.log")
	var stderr strings.Builder
	handler, err := NewHandler(&s, &stderr)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	log := slog.New(handler)
	log.Info("before")
	must(os.RemoveAll(dir))
	log.Info("during")
	must(os.Mkdir(dir, 0o700))
	log.Info("after")
	file, err := os.ReadFile(s.LogFile)
	must(err)
	for text, want := range map[string]string{stderr.String(): "msg=during\n", string(file): "msg=after\n"} {
		if strings.Count(text, "\n") != 1 || !strings.HasSuffix(text, want) {
			t.Errorf("got %q, want one line with %q", text, want)
		}
	}
}
