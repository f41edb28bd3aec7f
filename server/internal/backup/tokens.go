package backup

import (
	"fmt"
	"time"

	"coordd/store"
)

// A restore cannot know how many tokens were issued after its backup, nor by clusters restored
// earlier. It assumes that no group averages more than one per microsecond, and continues from
// the microseconds since tokenEpoch. So each restore starts above all earlier ones.
const (
	tokenEpoch = 1767225600_000000 // 2026-01-01 UTC in µs; must never change
	// maxTokenFloor leaves half of the integers that Lua and JavaScript represent exactly.
	maxTokenFloor = 1 << 52

	clockTolerance = time.Minute
	assumedAge     = 365 * 24 * time.Hour // of a state that appears to come from the future
)

// TokenFloor returns the token after which a group continues in a new cluster. clockBehind
// reports that now is earlier than the state, whose age is then a guess.
func TokenFloor(at store.Position, now time.Time) (floor uint64, clockBehind bool, err error) {
	var age time.Duration
	if at.LogTime != 0 {
		age = now.Sub(time.UnixMilli(at.LogTime + at.WallOffset))
	}
	if clockBehind = age < -clockTolerance; clockBehind {
		age = assumedAge
	}
	byClock := uint64(max(now.UnixMicro()-tokenEpoch, 0))
	byAge := at.LastToken + uint64(max(age, 0).Microseconds()) // larger only if some clock was wrong
	if floor = max(byClock, byAge, at.LastToken); floor > maxTokenFloor {
		return 0, false, fmt.Errorf("fencing tokens would continue from %d, which is too large; check this machine's clock (%s)", floor, now.Format(time.RFC3339))
	}
	return floor, clockBehind, nil
}
