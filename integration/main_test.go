package integration

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"coordd/integration/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// seed is what the random choices of a test come from: $COORDD_SEED or the
// clock. It is printed with the test's log.
func seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("COORDD_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("COORDD_SEED: %v", err)
		}
	}
	t.Logf("COORDD_SEED=%d", seed)
	return seed
}

// copySparse copies a data directory to a new path without writing the zeros
// that make up most of each preallocated WAL segment.
func copySparse(to, from string) error {
	if out, err := exec.Command("cp", "-RT", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("cp: %w: %s", err, out)
	}
	return nil
}
