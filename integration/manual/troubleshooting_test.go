package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
)

// quotedMessage is the text with which a row of the troubleshooting page begins.
var quotedMessage = regexp.MustCompile("(?m)^\\| `([^`]+)`")

func TestTroubleshootingQuotesMessagesInOrder(t *testing.T) {
	var source strings.Builder
	source.WriteString(syscall.EMFILE.Error() + syscall.EADDRINUSE.Error()) // which the log quotes
	for _, name := range repositoryPaths(t) {
		if filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := os.ReadFile(rig.Path(t, name))
		if err != nil {
			t.Fatal(err)
		}
		source.Write(text)
	}
	literals := regexp.MustCompile(`" ?\+\s*"`).ReplaceAllString(source.String(), "")
	page := markdownPages(t)["docs/operations/TROUBLESHOOTING.md"]
	if !quotedMessage.MatchString(page) {
		t.Fatal("the page quotes no message")
	}
	for section := range strings.SplitSeq(page, "\n## ") {
		var messages []string
		for _, row := range quotedMessage.FindAllStringSubmatch(section, -1) {
			if !strings.Contains(literals, row[1]) {
				t.Errorf("no source file has the message %q", row[1])
			}
			messages = append(messages, strings.ToLower(row[1]))
		}
		if !slices.IsSorted(messages) {
			t.Errorf("these messages are not in alphabetical order: %q", messages)
		}
	}
}
