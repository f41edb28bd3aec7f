package follow

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestJournalCompactsAndSurvivesACutLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j, err := openJournal(path, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	defer j.close(false)
	want := map[key]bool{{-1, "library"}: true, {3, "\xff \n"}: true}
	j.start(want)
	for range journalSlack {
		j.add(key{0, "brief"})
		j.remove(key{0, "brief"})
	}
	j.flush()
	j.file.WriteString(`+0 "cut`)
	if content, _ := os.ReadFile(path); len(content) > 100 {
		t.Errorf("%d bytes for two keys", len(content))
	}
	if got, err := j.read(); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	j.file.WriteString("\n")
	if _, err := j.read(); err == nil || !strings.Contains(err.Error(), "damaged at line 3") {
		t.Errorf("got %v", err)
	}
}
