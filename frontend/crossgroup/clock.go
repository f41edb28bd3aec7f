package crossgroup

import (
	"errors"

	"coordd/commands/core"
	"coordd/internal/stall"
	"coordd/internal/submit"
)

// errExpiring ends an attempt whose groups disagree on what has expired.
var errExpiring = errors.New("crossgroup: a key is expiring")

// expiryRetries bounds those attempts, since some key of many may always be expiring.
const expiryRetries = 5

// announceIfSlow does for an evaluation what a group does for a slow command. A client that waits for a
// held key may have a renewal behind it, and that may be for any group.
func (c *Coordinator) announceIfSlow() (stop func()) {
	timer := stall.NewTimer(func(notice stall.Notice) {
		args := notice.Postpone()
		for group := range c.cfg.Cluster.Map().Groups {
			c.post(group, core.EncodeCommand(nil, 0, args), submit.Options{Renewal: true})
		}
	})
	timer.Begin()
	return timer.End
}
