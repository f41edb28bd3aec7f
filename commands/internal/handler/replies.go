package handler

import (
	"coordd/resp"
	"coordd/store"
)

// BulkOrNull is the reply of a value that may be missing.
func BulkOrNull(v string, ok bool) resp.Reply {
	if !ok {
		return resp.Null
	}
	return resp.Bulk(v)
}

// OneOrZero is the integer that commands answer for yes or no.
func OneOrZero(yes bool) resp.Reply {
	if yes {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// HelpReply is the reply of a container's HELP: pairs of a subcommand and what it
// does.
func HelpReply(container string, pairs ...string) resp.Reply {
	lines := []resp.Reply{resp.Simple(container + " <subcommand> [<arg> ...]. Subcommands are:")}
	for i := 0; i < len(pairs); i += 2 {
		lines = append(lines, resp.Simple(pairs[i]), resp.Simple("    "+pairs[i+1]))
	}
	lines = append(lines, resp.Simple("HELP"), resp.Simple("    Print this list."))
	return resp.Array(lines...)
}

// ErrorOrZero returns refusal if it is an error, and the integer 0 otherwise.
func ErrorOrZero(refusal resp.Reply) resp.Reply {
	if refusal.IsError() {
		return refusal
	}
	return resp.Int(0)
}

// NewReply starts an aggregate reply whose length depends on the data, and charges the request as it
// grows. expected is its number of elements, or 0. The handler must not read the result's Elems.
func NewReply(tx *store.Tx, kind resp.Kind, expected int) resp.Builder {
	b := resp.NewBuilder(kind, expected, tx.Account())
	if cost := tx.Cost(); cost.Direct && cost.Account.IsOpen() {
		b.Encode(resp.Proto(cost.Proto))
	}
	return b
}

// NewValues is NewReply for an array whose Elems are read by the handler, or by a session that merges groups.
func NewValues(tx *store.Tx, expected int) resp.Builder {
	return resp.NewBuilder(resp.ArrayKind, expected, tx.Account())
}

// Bulks returns an aggregate of bulk strings.
func Bulks(tx *store.Tx, kind resp.Kind, texts []string) resp.Reply {
	b := NewReply(tx, kind, len(texts))
	for _, text := range texts {
		b.AddBulk(text)
	}
	return b.Reply()
}
