package glob

import "coordd/resp"

// IsExhausted reports whether an error reply is that of a Matcher that ran out of steps.
func IsExhausted(reply resp.Reply) bool { return reply.Str == errLongMatch.Str }
