package build

import (
	"fmt"
	"os"
	"path"
	"time"
)

// clockVariable names the environment variable that holds the path of a Clock.
const clockVariable = "TORTURE_CLOCK"

// A Clock is the path of a file that controls the wall clock of one node built with
// ClockPatch. The clock is correct until Set is called.
type Clock string

// Env returns the environment entry that makes a node use c.
func (c Clock) Env() string { return clockVariable + "=" + string(c) }

// Set steps the clock to real time plus offset. From then on it gains drift seconds
// per second. The change is in effect when Set returns.
func (c Clock) Set(offset time.Duration, drift float64) error {
	file := string(c)
	text := fmt.Appendf(nil, "%d %d %g", offset.Milliseconds(), time.Now().UnixMilli(), drift)
	if err := os.WriteFile(file+".new", text, 0o644); err != nil {
		return err
	}
	err := os.Rename(file+".new", file)
	time.Sleep(6 * time.Millisecond) // wallClockSource caches the file for 5 ms
	return err
}

// ClockPatch makes the server read its wall clock through a Clock.
func (s Source) ClockPatch() Patch {
	dir := path.Dir(s.clockFile)
	return Patch{
		Edits: []Edit{{s.clockFile, "time.Now().UnixMilli()", "WallClock(time.Now())"}},
		Files: map[string]string{dir + "/wallclock.go": "package " + path.Base(dir) + wallClockSource},
	}
}

const wallClockSource = `

import (
	"fmt"
	"os"
	"sync"
	"time"
)

var wall struct {
	mu            sync.Mutex
	looked        time.Time
	offset, since int64
	rate          float64
}

func WallClock(now time.Time) int64 {
	wall.mu.Lock()
	defer wall.mu.Unlock()
	if now.Sub(wall.looked) > 5*time.Millisecond {
		wall.looked = now
		if text, err := os.ReadFile(os.Getenv("` + clockVariable + `")); err == nil {
			fmt.Sscan(string(text), &wall.offset, &wall.since, &wall.rate)
		}
	}
	ms := now.UnixMilli()
	return ms + wall.offset + int64(float64(ms-wall.since)*wall.rate)
}
`
