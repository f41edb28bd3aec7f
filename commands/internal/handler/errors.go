package handler

import (
	"strings"

	"coordd/resp"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errIntRange        = resp.Error("ERR value is out of range, value must between -2147483648 and 2147483647")
	errTimeoutNotFloat = resp.Error("ERR timeout is not a float or out of range")
)

// errExpireTime is the reply to an expiry time that is not positive or overflows.
func errExpireTime(name string) resp.Reply {
	return resp.Error("ERR invalid expire time in '" + strings.ToLower(name) + "' command")
}
