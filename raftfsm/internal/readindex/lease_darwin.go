package readindex

import "golang.org/x/sys/unix"

// bootClock keeps running while the machine sleeps: it is mach_continuous_time.
const bootClock = unix.CLOCK_MONOTONIC_RAW
