package shard

import "coordd/internal/logcmd"

// RelayPrefix, put before the origin of commands.MarkScripts, makes a script emit its calls
// as effects. That is how MONITOR sees them on a node without a replica.
const RelayPrefix = logcmd.RelayPrefix
