package load

import (
	"testing"
	"time"

	"coordd/resp"
)

func TestOnlyTheCrashDelaysOfOtherJobsExtendARound(t *testing.T) {
	for _, c := range []struct {
		name, job, state string
		ttl, want        time.Duration
	}{
		{"a job that shared crashes", "good1", "delayed", 70 * time.Second, 70 * time.Second},
		{"the longest delay", "good1", "delayed", 1024 * time.Second, 1024 * time.Second},
		{"a longer delay", "good1", "delayed", 1025 * time.Second, 0},
		{"the job that crashes", "crash", "delayed", 70 * time.Second, 0},
		{"a retry delay", "fail", "delayed", time.Second, 0},
		{"a reservation", "hang", "reserved", 3 * time.Second, 0},
	} {
		row := resp.Map(
			resp.Bulk("item"), resp.Bulk(c.job), resp.Bulk("state"), resp.Bulk(c.state), resp.Bulk("ttl"), resp.Int(c.ttl.Milliseconds()),
		)
		if got := crashDelay(row); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
