package commands

import (
	"slices"
	"strings"

	"coordd/commands/core"
)

// ACLCategories are the categories of commands that permissions know, without
// the "@", in Redis's order.
var ACLCategories = []string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream",
	"pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting",
}

// categoryOfGroup maps the group of a data command to its category.
var categoryOfGroup = map[string]string{
	"generic": "keyspace", "server": "keyspace",
	"string": "string", "bitmap": "bitmap", "list": "list", "set": "set", "sorted-set": "sortedset", "hash": "hash", "stream": "stream",
	"geo": "geo", "hyperloglog": "hyperloglog",
}

// Categories are a command's ACL categories, in the order of ACLCategories.
func (t *Table) Categories(s *core.Spec) []string {
	container, _, _ := strings.Cut(s.Name, "|")
	group, shown := t.GroupOf(s), s.Shown()
	switch {
	case strings.HasSuffix(s.Name, "|help"):
		shown &^= core.Read // a row with a data handler is a read or a write
	case group == "scripting": // the calls of a script are authorized one by one
		shown &^= core.Read | core.Write
	}
	var in []string
	switch parent := t.byName[container]; {
	case s.Categories != nil:
		in = append(in, s.Categories...)
	case parent != nil && parent.Categories != nil:
		in = append(in, parent.Categories...)
	case s.Data != nil || group == "hyperloglog":
		in = append(in, categoryOfGroup[group])
	case s.Conn != nil && group == "connection":
		in = append(in, "connection")
	}
	switch isContainer := s.Data == nil && s.Conn == nil; {
	case group == "transactions":
		in = append(in, "transaction")
	case group == "scripting" && !isContainer:
		in = append(in, "scripting")
	}
	in = append(in, "slow")
	if shown&core.Fast != 0 {
		in[len(in)-1] = "fast"
	}
	for _, c := range []struct {
		flags core.Flags
		name  string
	}{
		{core.Read, "read"}, {core.Write, "write"}, {core.PubSub, "pubsub"}, {core.Admin, "admin"}, {core.Blocking, "blocking"}, {core.Admin | core.Dangerous, "dangerous"},
	} {
		if shown&c.flags != 0 {
			in = append(in, c.name)
		}
	}
	var out []string
	for _, name := range ACLCategories {
		if slices.Contains(in, name) {
			out = append(out, name)
		}
	}
	return out
}
