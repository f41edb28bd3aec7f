package move

import (
	"errors"
	"strings"

	"coordd/resp"
)

// The results of a step that did not succeed. Their texts are replies, and so never change.
var (
	ErrAborted      = errors.New("the move was aborted")
	ErrReleased     = errors.New("the slots are already released")
	ErrStale        = errors.New("a newer move or attempt has started")
	ErrBusy         = errors.New("another move is in progress")
	ErrUnrestricted = errors.New("the group has not recorded its slots")
	ErrOwner        = errors.New("the source must serve all slots of a move, and the destination none")
	ErrHeld         = errors.New("a transaction holds keys in the source")
	ErrOrder        = errors.New("an earlier step of the move is missing")
	// ErrMore is the result of a purge step that was not the last.
	ErrMore = errors.New("there is more to purge")
)

func replyTo(err error) resp.Reply {
	if err != nil {
		return resp.Error("ERR " + err.Error())
	}
	return resp.OK
}

// ErrorOf turns an error reply back into an error. It returns nil for any other reply.
func ErrorOf(reply resp.Reply) error {
	if !reply.IsError() {
		return nil
	}
	text := strings.TrimPrefix(reply.Str, "ERR ")
	for _, known := range []error{ErrAborted, ErrReleased, ErrStale, ErrMore, ErrHeld} {
		if text == known.Error() {
			return known
		}
	}
	return errors.New(text)
}
