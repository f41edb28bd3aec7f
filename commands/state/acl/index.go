package acl

import (
	"slices"
	"strings"
	"sync"

	"coordd/commands"
	"coordd/commands/core"
)

// CommandIndex looks up the commands and categories that rules can name. It is safe for concurrent use.
type CommandIndex struct {
	table      *commands.Table
	byCategory func() map[string][]string // names of rows; a container includes its subcommands
}

// NewCommandIndex returns the index of a table.
func NewCommandIndex(t *commands.Table) *CommandIndex {
	x := &CommandIndex{table: t}
	x.byCategory = sync.OnceValue(x.categorize)
	return x
}

func (x *CommandIndex) categorize() map[string][]string {
	t := x.table
	byCategory := map[string][]string{}
	for _, s := range t.All() {
		for _, each := range append([]*core.Spec{s}, t.Subs(s.Name)...) {
			for _, category := range t.Categories(each) {
				byCategory[category] = append(byCategory[category], x.family(each.Name)...)
			}
		}
	}
	for category, names := range byCategory {
		slices.Sort(names)
		byCategory[category] = slices.Compact(names)
	}
	return byCategory
}

// family returns the names of a row and of its subcommands.
func (x *CommandIndex) family(name string) []string {
	names := []string{name}
	for _, sub := range x.table.Subs(name) {
		names = append(names, sub.Name)
	}
	return names
}

// row finds a command that clients can send, ignoring case.
func (x *CommandIndex) row(name string) *core.Spec {
	if s := x.table.Lookup(name); s != nil && s.Flags&core.Internal == 0 {
		return s
	}
	return nil
}

// all returns the names of all rows.
func (x *CommandIndex) all() []string {
	var names []string
	for _, s := range x.table.All() {
		names = append(names, x.family(s.Name)...)
	}
	return names
}

// isUnsupported reports whether a command or subcommand exists only in Redis. Rules written for Redis
// may name it, and then neither allow nor deny anything.
func isUnsupported(name string) bool {
	return slices.ContainsFunc(commands.Refusals, func(r commands.Refusal) bool { return strings.EqualFold(r.Name, name) })
}

// Members returns the rows that are themselves in a category, not only through their container.
func (x *CommandIndex) Members(category string) []string {
	var names []string
	for _, name := range x.all() {
		if slices.Contains(x.table.Categories(x.table.Lookup(name)), category) {
			names = append(names, name)
		}
	}
	return names
}
