package readindex

import "golang.org/x/sys/unix"

// bootClock keeps running while the machine is suspended.
const bootClock = unix.CLOCK_BOOTTIME
