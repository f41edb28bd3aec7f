// Package resputil has the helpers for replies that several packages share.
package resputil

import (
	"strings"

	"coordd/resp"
)

// Error replies of Redis that many commands have. Those made in apply are replicated state.
var (
	ErrSyntax     = resp.Error("ERR syntax error")
	ErrNotInteger = resp.Error("ERR value is not an integer or out of range")
)

// OneLine removes line breaks, which would end an error reply, from client input.
func OneLine(s string) string { return strings.ReplaceAll(strings.ReplaceAll(s, "\r", " "), "\n", " ") }

// Recorded parses a reply that this program has encoded. A malformed one stops the node.
func Recorded(wire string) resp.Reply {
	reply, _, err := resp.ParseDeep([]byte(wire))
	if err != nil {
		panic("malformed recorded reply: " + err.Error())
	}
	return reply
}

// Bulks returns a bulk string for each text.
func Bulks(texts []string) []resp.Reply {
	replies := make([]resp.Reply, len(texts))
	for i, text := range texts {
		replies[i] = resp.Bulk(text)
	}
	return replies
}

// Field returns a value of a map, or of its RESP2 form. It is the zero Reply if there is none.
func Field(m resp.Reply, name string) resp.Reply {
	for i := 0; i+1 < len(m.Elems); i += 2 {
		if m.Elems[i].Str == name {
			return m.Elems[i+1]
		}
	}
	return resp.Reply{}
}
