package hyperloglog

import (
	"coordd/commands/errs"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errNotSketch      = resp.Error("WRONGTYPE Key is not a valid HyperLogLog string value.")
	errSketchCorrupt  = resp.Error("INVALIDOBJ Corrupted HLL object detected")
	errNoKeySpecified = resp.Error("ERR The specified key does not exist")
	errNotSparse      = resp.Error("ERR HLL encoding is not sparse")
)

// errPFDebugSubcommand is the reply to an unknown PFDEBUG subcommand.
func errPFDebugSubcommand(word string) resp.Reply {
	return resp.Error(resputil.OneLine("ERR Unknown PFDEBUG subcommand '" + errs.CText(word, len(word)) + "'"))
}
