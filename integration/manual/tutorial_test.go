package manual

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// tutorialStep is a block that starts the cluster, or one of "$ command" lines and their output.
var tutorialStep = regexp.MustCompile("(?ms)^```(?:sh\ncoordd local\n|console\n(.*?))```$")

// TestDocsTutorial follows the tutorial from top to bottom, on free ports.
func TestDocsTutorial(t *testing.T) {
	t.Parallel()
	cli := cluster.Require(t, "redis-cli", "redis-tools")
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	ports := strings.NewReplacer("7001", strconv.Itoa(port), "7002", strconv.Itoa(port+1), "7003", strconv.Itoa(port+2))
	page := markdownPages(t)["docs/start/TUTORIAL.md"]
	steps := tutorialStep.FindAllStringSubmatch(page, -1)
	// Only the block that installs coordd is skipped.
	if blocks := len(markdownFence.FindAllString(page, -1)); len(steps) != blocks-1 {
		t.Fatalf("the test can run %d of the tutorial's %d blocks", len(steps), blocks)
	}
	var local *rig.LocalCluster
	for _, step := range steps {
		if transcript := step[1]; transcript != "" {
			replayShellTranscript(t, cli, ports.Replace(transcript))
			continue
		}
		if local != nil {
			if err := local.Signal(syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
			local.RequireEnd(t)
		}
		local = rig.StartLocal(t, dir, port)
	}
}

// replayShellTranscript runs the "$ command" lines in one shell. redis-cli prints as it does
// on a terminal. The page leaves out the progress lines and warnings of coordd.
func replayShellTranscript(t *testing.T, cli, want string) {
	t.Helper()
	var script strings.Builder
	script.WriteString(`redis-cli() { command "$CLI" --no-raw "$@"; }` + "\n")
	script.WriteString(`coordd() { "$SERVER" "$@" 2>"$LOG" || { cat "$LOG" >&2; return 1; }; }` + "\n")
	for line := range strings.Lines(want) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			fmt.Fprintf(&script, "cat <<'END'\n%sEND\n%s", line, command)
		}
	}
	env := []string{"CLI=" + cli, "SERVER=" + rig.Binary(t), "LOG=" + filepath.Join(t.TempDir(), "stderr")}
	spec := cluster.Spec{Path: "bash", Args: []string{"-ec", script.String()}, Env: env}
	got, stderr, code, err := cluster.Run(spec, "", time.Minute)
	if err != nil || code != 0 || stderr != "" || !transcriptPattern(want).MatchString(got) {
		t.Fatalf("exit status %d, %v\n%s\nthe shell printed:\n%s\nthe page shows:\n%s", code, err, stderr, got, want)
	}
}

// leaderColumn is a leader's address, or its heading, with the padding that depends on the port.
var leaderColumn = regexp.MustCompile(`(LEADER|127\\\.0\\\.0\\\.1:\d+)  +`)

// transcriptPattern matches a transcript exactly, except that a line "..." stands for any output,
// and that any node may lead a group.
func transcriptPattern(transcript string) *regexp.Regexp {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(transcript), "\n"+`\.\.\.`+"\n", "\n(.*\n)+")
	return regexp.MustCompile("^" + leaderColumn.ReplaceAllLiteralString(pattern, `(LEADER|127\.0\.0\.1:\d+) +`) + "$")
}
