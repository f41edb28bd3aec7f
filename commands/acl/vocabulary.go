package acl

import (
	"slices"
	"strings"
	"sync"

	"coordd/commands"
)

// vocabulary is what rules can name: the commands of a table by their
// categories.
type vocabulary struct {
	table      *commands.Table
	byCategory func() map[string][]string // names of rows; a container brings its subcommands
}

func newVocabulary(t *commands.Table) *vocabulary {
	v := &vocabulary{table: t}
	v.byCategory = sync.OnceValue(v.categorize)
	return v
}

func (v *vocabulary) categorize() map[string][]string {
	t, byCategory := v.table, map[string][]string{}
	for _, s := range t.All() {
		for _, each := range append([]*commands.Spec{s}, t.Subs(s.Name)...) {
			for _, category := range t.Categories(each) {
				byCategory[category] = append(byCategory[category], v.family(each.Name)...)
			}
		}
	}
	for category, names := range byCategory {
		slices.Sort(names)
		byCategory[category] = slices.Compact(names)
	}
	return byCategory
}

// family is a row with the rows of its subcommands.
func (v *vocabulary) family(name string) []string {
	names := []string{name}
	for _, sub := range v.table.Subs(name) {
		names = append(names, sub.Name)
	}
	return names
}

// row finds a command that clients can send, in any case of letters.
func (v *vocabulary) row(name string) *commands.Spec {
	if s := v.table.Lookup(name); s != nil && s.Flags&commands.Internal == 0 {
		return s
	}
	return nil
}

// all are the names of all rows.
func (v *vocabulary) all() []string {
	var names []string
	for _, s := range v.table.All() {
		names = append(names, v.family(s.Name)...)
	}
	return names
}

// knows tells whether Redis has a command, or a part of one, that is not offered
// here. Rules that were made for Redis may name it: they permit nothing by that, and
// take nothing away.
func (v *vocabulary) knows(name string) bool {
	return slices.ContainsFunc(commands.Refusals, func(r commands.Refusal) bool { return strings.EqualFold(r.Name, name) })
}

// members are the rows of a category, without what containers bring.
func (v *vocabulary) members(category string) []string {
	var names []string
	for _, name := range v.all() {
		if slices.Contains(v.table.Categories(v.table.Lookup(name)), category) {
			names = append(names, name)
		}
	}
	return names
}
