// Package failure turns the errors of a group into error replies.
//
// The prefix tells a client whether it may retry. Libraries resend a command after CLUSTERDOWN,
// so that is only for a read, or a write that is known not to have been applied. Any other
// failed write is UNKNOWN.
package failure

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"coordd/frontend/crossgroup"
	"coordd/resp"
)

// ErrMoving is an error after which nothing was changed. Its text is the reply.
var ErrMoving = errors.New("CLUSTERDOWN the slot did not finish moving to another group within the request timeout; nothing was changed")

// RulesChanged is the reply to a command that is no longer allowed when its turn comes.
const RulesChanged = "NOPERM ACL rules changed before the command ran; nothing was changed"

// Replies to a write that may have changed data.
const (
	UnknownOutcome = "UNKNOWN the outcome of this write is not known: the leader was lost, or too slow, while committing it; it was applied once or not at all"
	PartlyApplied  = "UNKNOWN this write was applied to some of its keys only: no leader could be reached for the others"
)

// Quorum is session.Quorum.
type Quorum interface{ LostQuorum() string }

// Classifier interprets the errors of a node's groups.
type Classifier struct {
	Unavailable error         // the error by which a log reports that nothing was changed
	Timeout     time.Duration // of a request
	Quorum      Quorum
}

// NoLeader returns the error text for a request that no leader accepted within the timeout, with the cause if it is
// known. Clients match the first three words.
func (c Classifier) NoLeader() string {
	seconds := strconv.FormatFloat(c.Timeout.Seconds(), 'f', -1, 64)
	cause := cmp.Or(c.Quorum.LostQuorum(), "it is unreachable or overloaded")
	return "CLUSTERDOWN no leader accepted the request within " + seconds + " s: " + cause + "; nothing was changed"
}

// Unknown reports whether a write that failed with err may have been applied.
func (c Classifier) Unknown(err error) bool {
	return !errors.Is(err, c.Unavailable) && !isReply(err)
}

func isReply(err error) bool {
	return errors.Is(err, ErrMoving) || errors.Is(err, crossgroup.ErrHeld)
}

// Reply returns the reply to a command that failed with err.
func (c Classifier) Reply(err error, write bool) resp.Reply {
	switch {
	case isReply(err):
		return resp.Error(err.Error())
	case write && c.Unknown(err):
		if lost := c.Quorum.LostQuorum(); lost != "" {
			return resp.Error(UnknownOutcome + "; " + lost)
		}
		return resp.Error(UnknownOutcome)
	}
	return resp.Error(c.NoLeader())
}

// IsOutage reports whether a reply that the node has made itself has the error code of a failure.
func IsOutage(reply resp.Reply) bool {
	if !reply.IsError() {
		return false
	}
	code, _, _ := strings.Cut(reply.Str, " ")
	return code == "CLUSTERDOWN" || code == "UNKNOWN"
}
