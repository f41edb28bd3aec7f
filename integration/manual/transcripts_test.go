package manual

import (
	"encoding/csv"
	"regexp"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

var (
	// docTranscript is a fenced block of "> command" lines and redis-cli's output.
	docTranscript = regexp.MustCompile("(?ms)^```redis\n(.*?)^```$")
	// remainingTime is a reply field whose value depends on how fast the test runs.
	remainingTime = regexp.MustCompile(`("(?:ttl|up-in|next-ms)"\n *\d+\) \(integer\) )[1-9]\d*`)
	// throttleTimes are the last two fields of a reply to CL.THROTTLE, which do too.
	throttleTimes = regexp.MustCompile(`(> CL\.THROTTLE .*\n(?:\d\) .*\n){3}4\) \(integer\) (?:-1)?)\d*\n5\) .*`)
	// changesPosition is a cursor or revision of CHANGES, which depend on the cluster.
	changesPosition = regexp.MustCompile(`(FROM \S+\n1\) )"\S+"|\d+(\n *2\) "(?:set|synced)")`)
)

// docLease stands for the ID of the last LEASE GRANT, which is random.
const docLease = "4816302957713406"

// Each transcript gets a new server, so its tokens and tickets are reproducible.
// Transcripts must use TTLs of minutes, which a slow machine does not outlast.
func TestDocsTranscripts(t *testing.T) {
	t.Parallel()
	cluster.Require(t, "redis-cli", "redis-tools")
	for name, text := range markdownPages(t) {
		for _, block := range docTranscript.FindAllStringSubmatch(text, -1) {
			t.Run(name, func(t *testing.T) { replayDocTranscript(t, block[1]) })
		}
	}
}

func replayDocTranscript(t *testing.T, want string) {
	node := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	var got strings.Builder
	lease := docLease
	for line := range strings.Lines(want) {
		if command, ok := strings.CutPrefix(line, "> "); ok {
			words := csv.NewReader(strings.NewReader("--no-raw " + strings.ReplaceAll(command, docLease, lease)))
			words.Comma, words.LazyQuotes, words.TrimLeadingSpace = ' ', true, true // a quoted argument keeps its spaces
			args, err := words.Read()
			if err != nil {
				t.Fatal(err)
			}
			output := rig.Tool(t, node, time.Minute, "", "redis-cli", args...)
			if strings.HasPrefix(command, "LEASE GRANT") {
				lease = strings.Trim(output, "\"\n")
			}
			got.WriteString(line + strings.ReplaceAll(output, lease, docLease))
		}
	}
	stable := func(text string) string {
		text = throttleTimes.ReplaceAllString(text, "$1")
		return changesPosition.ReplaceAllString(remainingTime.ReplaceAllString(text, "$1"), "$1$2")
	}
	if stable(got.String()) != stable(want) {
		t.Errorf("redis-cli printed:\n%s\nthe page shows:\n%s", &got, want)
	}
}

func TestDocsCoverCoordinationCommands(t *testing.T) {
	page := markdownPages(t)["docs/reference/COMMANDS.md"]
	examples := strings.Join(docTranscript.FindAllString(page, -1), "")
	for _, spec := range commands.Coordination.Specs {
		name := strings.ToUpper(spec.Name)
		if spec.Flags&core.Internal == 0 && (!strings.Contains(page, "\n"+name+" ") || !strings.Contains(examples, "\n> "+name+" ")) {
			t.Errorf("docs/reference/COMMANDS.md needs the syntax and an example of %s", name)
		}
	}
}
