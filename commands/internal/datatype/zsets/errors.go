package zsets

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errZAddNXXX        = resp.Error("ERR XX and NX options at the same time are not compatible")
	errZAddGTLTNX      = resp.Error("ERR GT, LT, and/or NX options at the same time are not compatible")
	errZAddIncr        = resp.Error("ERR INCR option supports a single increment-element pair")
	errScoreNaN        = resp.Error("ERR resulting score is not a number (NaN)")
	errMinMaxFloat     = resp.Error("ERR min or max is not a float")
	errMinMaxLex       = resp.Error("ERR min or max not valid string range item")
	errZRangeLimit     = resp.Error("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	errWeightNotFloat  = resp.Error("ERR weight value is not a float")
	errZRangeLexScores = resp.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
)

// errNoInputKey is the reply of ZUNION and related commands to numkeys below 1; name
// is the Spec's.
func errNoInputKey(name string) resp.Reply {
	return resp.Error("ERR at least 1 input key is needed for '" + name + "' command")
}
