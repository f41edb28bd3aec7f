package memory

import (
	"math"
	"testing"
)

func TestChangeHistoryGivesWayToData(t *testing.T) {
	const none = math.MaxInt64
	for s, want := range map[Sizing]int64{
		{MaxMemory: 64 * mb, Container: none, Data: 1 * mb, Replicas: 1}:  32 * mb,
		{MaxMemory: 64 * mb, Container: none, Data: 1 * mb, Replicas: 16}: 2 * mb,
		{MaxMemory: 64 * mb, Container: none, Data: 33 * mb, Replicas: 1}: 16 * mb,
		{MaxMemory: 64 * mb, Container: none, Data: 49 * mb, Replicas: 2}: 4 * mb,
		{MaxMemory: 64 * mb, Container: none, Data: 99 * mb}:              8 * mb,
		{MaxMemory: 1, Container: none, Replicas: 1}:                      4 * mb,
		{Container: 256 * mb, Replicas: 4}:                                8 * mb,
		{Container: 64 * mb, Replicas: 1}:                                 4 * mb,
	} {
		if got := s.ChangeHistory(); got != want {
			t.Errorf("%+v: got %d, want %d", s, got, want)
		}
	}
	if got := (Sizing{Container: none, Replicas: 64}).ChangeHistory(); got < 1<<50 {
		t.Errorf("without any limit: got %d", got)
	}
}
