package rig

import (
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// ToolWithin is the longest that redis-cli or redis-benchmark may take.
const ToolWithin = 4 * time.Minute

// complaint matches what redis-cli and redis-benchmark print when a server
// does not do what they expect.
var complaint = regexp.MustCompile(`(?mi)^.*(\(error\)|\berr\b|\berror\b|warn|could not|unknown|failed).*$`)

// Tool runs a program of redis-tools against a node and returns what it
// printed; a complaint fails the test.
func Tool(t *testing.T, n *cluster.Node, limit time.Duration, stdin, program string, args ...string) string {
	t.Helper()
	host, port, err := net.SplitHostPort(n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	path := cluster.Require(t, program, "redis-tools")
	args = append([]string{"-h", host, "-p", port}, args...)
	out, diag, code, err := cluster.Run(cluster.Spec{Path: path, Args: args}, stdin, limit)
	if err != nil || code != 0 || diag != "" {
		t.Errorf("%s %s: exit code %d, %v\n%s%s", program, strings.Join(args, " "), code, err, diag, Last(out, 500))
	}
	return out
}

// Last returns the end of a text, for messages.
func Last(text string, n int) string { return text[max(0, len(text)-n):] }

// RequireNoComplaint fails the test if a tool has printed an error or a warning.
func RequireNoComplaint(t *testing.T, out string) {
	t.Helper()
	for _, line := range complaint.FindAllString(out, 5) {
		t.Errorf("it printed: %s", line)
	}
}
