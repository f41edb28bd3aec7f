package commands

import (
	"slices"
	"strings"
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

// alsoInCategory are the categories that Redis gives apart from flags and group,
// by the name of the command or its container.
var alsoInCategory = map[string]string{
	"command": "connection", "wait": "connection", "waitaof": "connection", "role": "admin", "lastsave": "admin",
}

// typesByHand are the categories of types in the place of the group's: what Redis
// gives them, and what the words of our own work on.
var typesByHand = map[string][]string{
	"sort": {"set", "sortedset", "list"}, "sort_ro": {"set", "sortedset", "list"}, "memory|usage": {},
	"cl.throttle": {"string"},
	"pick":        {"set", "sortedset"}, "pickdone": {"set", "sortedset"}, "pickinfo": {"set", "sortedset"}, "pickmark": {"set", "sortedset"},
	"reserve": {"list"}, "ack": {"list"}, "nack": {"list"}, "extend": {"list"}, "queueinfo": {"list"},
	"schedule": {"list"}, "unschedule": {"list"}, "schedulescan": {"list"},
	"lock": {"keyspace"}, "unlock": {"keyspace"}, "lockinfo": {"keyspace"},
	"lockscan": {"keyspace"}, "poolscan": {"set", "sortedset"}, "queuescan": {"list"}, "reservedscan": {"list"},
	"expiremember": {"keyspace"}, "expirememberat": {"keyspace"}, "pexpiremember": {"keyspace"}, "pexpirememberat": {"keyspace"},
}

// Categories are a command's ACL categories, in the order of ACLCategories.
func (t *Table) Categories(s *Spec) []string {
	container, _, _ := strings.Cut(s.Name, "|")
	group, shown := t.GroupOf(s), s.Shown()
	switch {
	case strings.HasSuffix(s.Name, "|help"):
		shown &^= Read // a row with a data handler is a read or a write
	case group == "scripting": // programs are neither, and libraries of functions are only written
		shown &^= Read
		if container != "function" {
			shown &^= Write
		}
	}
	var in []string
	switch types, byHand := typesByHand[s.Name]; {
	case byHand:
		in = append(in, types...)
	case s.Data != nil || group == "hyperloglog":
		in = append(in, categoryOfGroup[group])
	case s.Conn != nil && (group == "connection" || group == "cluster" && container != "cluster"):
		in = append(in, "connection")
	}
	switch isContainer := s.Data == nil && s.Conn == nil; {
	case group == "transactions":
		in = append(in, "transaction")
	case group == "scripting" && !isContainer:
		in = append(in, "scripting")
	}
	in = append(in, alsoInCategory[container], "slow")
	if shown&Fast != 0 {
		in[len(in)-1] = "fast"
	}
	for _, c := range []struct {
		flags Flags
		name  string
	}{
		{Read, "read"}, {Write, "write"}, {PubSub, "pubsub"}, {Admin, "admin"}, {Blocking, "blocking"}, {Admin | Dangerous, "dangerous"},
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
