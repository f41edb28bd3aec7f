//go:build !linux

package delay

import (
	"errors"
	"io"
	"time"
)

var errNeedsLinux = errors.New("delaying disks and links needs Linux")

func (*Disk) intercept() error { return errNeedsLinux }

type timer struct{ io.Closer }

func newTimer() (timer, error)           { return timer{}, errNeedsLinux }
func (timer) sleepUntil(time.Time) error { return errNeedsLinux }
