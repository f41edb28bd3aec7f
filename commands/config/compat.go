package config

import (
	"coordd/internal/machine/logcmd"
	"coordd/internal/machine/state/decided"
	"coordd/resp"
)

// GetName is the log command that reads the stored settings.
//
// Deprecated: A server reads them from its replica.
const GetName = logcmd.ConfigGet

// Stored decodes the reply of GetName.
//
// Deprecated: See GetName.
func Stored(reply resp.Reply) Decided { return decided.ParseSettings(reply) }
