package cluster

import (
	"encoding/json"
	"fmt"
	"time"

	"coordd/internal/health"
)

// AwaitStatus runs "binary status" against the node until ok accepts the report. The exit
// status must match the report's state.
func (n *Node) AwaitStatus(t T, binary string, ok func(health.Report) bool) {
	t.Helper()
	Poll(t, time.Minute, "coordd status", func() error {
		stdout, stderr, code, err := Run(Spec{Path: binary, Args: []string{"status", "--json", "--addr", n.Addr}}, "", time.Minute)
		var r health.Report
		if err != nil || json.Unmarshal([]byte(stdout), &r) != nil || (code != 0) != (r.State == health.Unavailable) || !ok(r) {
			return fmt.Errorf("exit status %d, error %v: %s%s", code, err, stdout, stderr)
		}
		return nil
	})
}
