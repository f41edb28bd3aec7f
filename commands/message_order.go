package commands

import (
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// Ordered is an effect: the messages and keyspace events that follow it in its group must not
// reach a subscriber before those of some calls in other groups.
//
// A call of a cross-group transaction is a step. It has no log index yet when its successor is
// tagged, so it has a number instead, and the zero Ordered marks the end of its effects.
type Ordered struct {
	Sender string // the connection, if any step is named
	Step   uint64 // of this call, or 0; a sender's steps increase
	After  []Predecessor
}

// Predecessor is an earlier call of the same connection. Either Index or Step is set.
type Predecessor struct {
	Group int
	Index uint64 // of its entry, which was committed before the successor was proposed
	Step  uint64
	Done  bool // the step is of an earlier transaction, and so was committed before too
}

// EffectName is the name under which the effect reaches nodes without a replica.
func (Ordered) EffectName() string { return "ordered" }

// AppendBinary implements encoding.BinaryAppender.
func (o Ordered) AppendBinary(b []byte) ([]byte, error) {
	b = varint.AppendUints(varint.AppendBytes(b, o.Sender), o.Step)
	for _, p := range o.After {
		done := uint64(0)
		if p.Done {
			done = 1
		}
		b = varint.AppendUints(b, uint64(p.Group), p.Index, p.Step, done)
	}
	return b, nil
}

// DecodeOrdered is the inverse of Ordered.AppendBinary. The result does not alias b.
func DecodeOrdered(b []byte) (any, error) {
	in := varint.Reader{Rest: b}
	o := Ordered{Sender: string(in.Bytes()), Step: in.Uint()}
	for in.More() {
		group := in.Uint()
		if core.AllGroups>>group == 0 {
			return nil, varint.ErrMalformed
		}
		o.After = append(o.After, Predecessor{int(group), in.Uint(), in.Uint(), in.Uint() == 1})
	}
	return o, in.Err
}

// Wrap returns a command that emits o and then runs args.
func (o Ordered) Wrap(args []string) []string {
	b, _ := o.AppendBinary(make([]byte, 0, 64))
	return Request{After: string(b), Command: args}.Encode()
}

// after emits an Ordered before the effects of a command. It requires feature version 3 of the cluster.
func (t *Table) after(tx *store.Tx, args []string) resp.Reply {
	effect, err := DecodeOrdered([]byte(args[1]))
	if err != nil {
		return resp.Error("ERR the message order of a logged command does not decode")
	}
	tx.Emit(effect)
	reply := t.Run(tx, args[2:])
	if effect.(Ordered).Step != 0 {
		tx.Emit(Ordered{})
	}
	return reply
}

// ByName is the internal command "coordd.by author command arg...". It tags the command's effects
// with their author, so that the pushes which a client causes follow its reply, or are dropped.
const ByName = logcmd.By

// By wraps a command in ByName.
func By(author string, args []string) []string {
	return Request{Author: author, Command: args}.Encode()
}

func (t *Table) authors() core.Group {
	return core.Group{Name: "authors", Specs: []core.Spec{
		{
			Name: ByName, Arity: -3, Flags: core.Write | core.Internal, Since: "coordd", Data: t.by,
			Summary: "Runs a command and tags its effects with their author.",
		},
		{
			Name: logcmd.After, Arity: -3, Flags: core.Write | core.Internal, Since: "coordd", Data: t.after,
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
		case core.Message:
			e.Author = author
			effects[i] = e
		case core.SubkeyEvent:
			e.Author = author
			effects[i] = e
		case core.Event:
			e.Author = author
			effects[i] = e
		}
	}
}
