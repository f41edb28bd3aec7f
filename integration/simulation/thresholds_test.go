package simulation

import (
	"fmt"
	"os"
	"path"
	"strings"

	"coordd/integration/internal/build"
)

// smallVariable turns on the small thresholds of a patched binary.
const smallVariable = "SMALL_THRESHOLDS"

// A threshold is a constant beyond which the server takes another path. With small-thresholds=yes,
// a history shrinks them all, so that its few clients cross them.
type threshold struct {
	file     string
	use      string // text that occurs once in the file, and has the constant
	constant string
	small    string
}

var thresholds = []threshold{
	// A pipeline takes several reads.
	{"resp/budget.go", "limit := readSize", "readSize", "512"},
	{"resp/lend.go", "len(b) > maxBatchedRead", "maxBatchedRead", "128"},
	// Expiry takes several entries.
	{"store/expire.go", "left := MaxExpirePerEntry", "MaxExpirePerEntry", "8"},
	// A leader is silent for long enough to be sent nothing more.
	{"raftfsm/internal/proposal/outbox.go", "time.Since(o.heard) < stalledAfter", "stalledAfter", "400 * time.Millisecond"},
}

// smallHistory is changes-max-bytes in such a history.
const smallHistory = "8kb"

const thresholdSource = `package %s

import "os"

var smallThresholds = os.Getenv(%q) != ""

func shrink[T any](usual, small T) T {
	if smallThresholds {
		return small
	}
	return usual
}
`

func thresholdPatch() build.Patch {
	patch := build.Patch{Files: map[string]string{}}
	for _, t := range thresholds {
		shrunk := strings.Replace(t.use, t.constant, fmt.Sprintf("shrink(%s, %s)", t.constant, t.small), 1)
		patch.Edits = append(patch.Edits, build.Edit{File: t.file, Old: t.use, New: shrunk})
		dir := path.Dir(t.file)
		patch.Files[dir+"/shrink.go"] = fmt.Sprintf(thresholdSource, path.Base(dir), smallVariable)
	}
	return patch
}

// checkThresholds refuses a history that was not started by runChild, and would keep the usual ones.
func (s *shape) checkThresholds() error {
	if s.smallThresholds && os.Getenv(smallVariable) == "" {
		return fmt.Errorf("small-thresholds=yes needs a patched binary: make simulate HISTORY='%v'", s)
	}
	return nil
}
