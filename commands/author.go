package commands

import (
	"coordd/resp"
	"coordd/store"
)

// ByName is a word of the log, of every table: coordd.by author command arg...
// carries the command out and marks all that it causes with its author, for
// clients that are told of their own changes behind the reply, or not at all.
const ByName = "coordd.by"

// By is a command under its author's name.
func By(author string, args []string) []string {
	return append([]string{ByName, author}, args...)
}

// Unsigned is the command inside By and a wrapped LEASE DO, if there are any.
func Unsigned(args []string) []string {
	args = withoutAuthor(args)
	if _, inner := cutLeaseDo(args); inner != nil {
		return inner
	}
	return args
}

func withoutAuthor(args []string) []string {
	if len(args) > 2 && args[0] == ByName {
		return args[2:]
	}
	return args
}

func (t *Table) authors() Group {
	return Group{Name: "authors", Specs: []Spec{
		{
			Name: ByName, Arity: -3, Flags: Write | Internal, Since: "coordd", Data: t.by,
			Summary: "Runs a command under its author's name.",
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
