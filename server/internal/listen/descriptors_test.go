package listen

import "testing"

func TestLowFileLimitLeavesRoomForClients(t *testing.T) {
	for groups, want := range map[int]int64{1: minClients, 16: minClients, 19: 32, 20: 0} {
		if got := newFDBudget(1024, false).clientFloor(groups); got != want {
			t.Errorf("%d groups: %d clients, want %d", groups, got, want)
		}
	}
}
