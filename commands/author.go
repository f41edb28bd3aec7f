package commands

import (
	"coordd/resp"
	"coordd/store"
)

// ByName is the internal command "coordd.by author command arg...". It tags the command's effects
// with their author, so that the pushes which a client causes follow its reply, or are dropped.
const ByName = "coordd.by"

// By wraps a command in ByName.
func By(author string, args []string) []string {
	return Request{Author: author, Command: args}.Encode()
}

// Unsigned returns Request.Leased.
func Unsigned(args []string) []string { return DecodeRequest(args).Leased }

func (t *Table) authors() Group {
	return Group{Name: "authors", Specs: []Spec{
		{
			Name: ByName, Arity: -3, Flags: Write | Internal, Since: "coordd", Data: t.by,
			Summary: "Runs a command and tags its effects with their author.",
		},
		{
			Name: afterName, Arity: -3, Flags: Write | Internal, Since: "coordd", Data: t.after,
			Summary: "Runs a command whose messages follow earlier ones of its connection.",
		},
	}}
}

func (t *Table) by(tx *store.Tx, args []string) resp.Reply {
	from := len(tx.Emitted())
	tx.By(args[1])
	reply := t.Run(tx, args[2:])
	tx.Done()
	tx.By("")
	sign(tx.Emitted()[from:], args[1])
	return reply
}

// sign marks what clients are told of.
func sign(effects []any, author string) {
	for i, e := range effects {
		switch e := e.(type) {
		case Message:
			e.Author = author
			effects[i] = e
		case SubkeyEvent:
			e.Author = author
			effects[i] = e
		case Event:
			e.Author = author
			effects[i] = e
		}
	}
}
