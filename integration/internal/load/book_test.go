package load

import (
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

func TestHistoriesThatAreNotCheckedFailTheRun(t *testing.T) {
	for _, verdict := range []error{nil, errUndecided} {
		check := func([]porcupine.Operation, time.Duration) (porcupine.LinearizationInfo, error) {
			return porcupine.LinearizationInfo{}, verdict
		}
		if faults := newBook(t.TempDir, []Kind{{Name: "kind", check: check}}).finish(); (len(faults) > 0) != (verdict != nil) {
			t.Errorf("with the verdict %v: %q", verdict, faults)
		}
	}
}
