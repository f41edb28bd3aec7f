package config

import (
	"coordd/commands/state/decided"
	"coordd/internal/logcmd"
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
