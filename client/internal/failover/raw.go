package failover

import (
	"bytes"

	"github.com/redis/go-redis/v9"
)

// streams reports whether cmd passes its reply on as it arrives. It cannot start over, so it has no use for
// ONCE, whose refusal would reach the caller.
func streams(cmd redis.Cmder) bool {
	_, ok := cmd.(*redis.RawWriteToCmd)
	return ok
}

// rawError returns the error reply that a command of DoRaw has as its value, or nil.
func rawError(cmd redis.Cmder) error {
	raw, ok := cmd.(*redis.RawCmd)
	if !ok || raw.Err() != nil {
		return nil
	}
	text, isError := bytes.CutPrefix(raw.Val(), []byte("-"))
	if !isError {
		return nil
	}
	return errorReply(bytes.TrimSpace(text))
}

type errorReply string

func (e errorReply) Error() string { return string(e) }

// RedisError implements redis.Error.
func (errorReply) RedisError() {}
