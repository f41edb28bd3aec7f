package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// succeeded has the write commands and log commands, and whether each has replied without an error.
var succeeded = map[string]bool{}

// countCalls makes the handlers of a table fill in succeeded.
func countCalls(table *commands.Table) {
	specs := slices.Concat(table.All(), table.Internal())
	for _, spec := range table.All() {
		specs = append(specs, table.Subs(spec.Name)...)
	}
	for _, spec := range specs {
		if spec.Data == nil || spec.Flags&(commands.Write|commands.Internal) == 0 {
			continue
		}
		name, handler := spec.Name, spec.Data
		if _, known := succeeded[name]; !known {
			succeeded[name] = false
		}
		spec.Data = func(tx *store.Tx, args []string) resp.Reply {
			reply := handler(tx, args)
			succeeded[name] = succeeded[name] || !reply.IsError() || name == "coordd.refuse"
			return reply
		}
	}
}

// printSummary prints the commands that have never succeeded.
func printSummary(out io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(succeeded)) {
		if !succeeded[name] {
			fmt.Fprint(out, name, " ")
		}
	}
}
