package main

import (
	"maps"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// coverage has the write commands and log commands, and whether each has succeeded.
type coverage map[string]bool

// watch makes the handlers of a table report to c.
func (c coverage) watch(table *commands.Table) {
	specs := slices.Concat(table.All(), table.Internal())
	for _, spec := range table.All() {
		specs = append(specs, table.Subs(spec.Name)...)
	}
	for _, spec := range specs {
		if spec.Data == nil || spec.Flags&(core.Write|core.Internal) == 0 {
			continue
		}
		name, handler := spec.Name, spec.Data
		if _, known := c[name]; !known {
			c[name] = false
		}
		spec.Data = func(tx *store.Tx, args []string) resp.Reply {
			reply := handler(tx, args)
			if !reply.IsError() || name == "coordd.refuse" {
				c[name] = true
			}
			return reply
		}
	}
}

// missed lists the commands that have never succeeded.
func (c coverage) missed() string {
	succeeded := func(name string) bool { return c[name] }
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(c)), succeeded), " ")
}
