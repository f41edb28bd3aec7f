package listappend

import (
	"fmt"
	"strings"
	"time"
)

// Outcome is what a client knows of its transaction afterwards.
type Outcome uint8

const (
	OK      Outcome = iota // it was applied, and its replies came
	Unknown                // it was applied, or will be, or never; its replies are lost
	Failed                 // it was not applied and never will be
)

// String is one word.
func (o Outcome) String() string { return [...]string{"ok", "unknown", "failed"}[o] }

// An Op is an append or a read inside a transaction.
type Op struct {
	Key string
	// Append is the value appended, unique for its key; 0 makes the operation a read.
	Append int
	// Length is the list's length after the append, as the reply told it; 0 when not known.
	Length int
	// Values is what a read saw, from the first append to the last. It is looked
	// at only in transactions whose outcome is OK.
	Values []int
}

// Append makes an append that answered length; 0 when that is not known.
func Append(key string, value, length int) Op { return Op{Key: key, Append: value, Length: length} }

// Read makes a read that saw values.
func Read(key string, values ...int) Op { return Op{Key: key, Values: values} }

func (op Op) isRead() bool { return op.Append == 0 }

// A Transaction is some operations that a client asked for as one.
type Transaction struct {
	Client int   // for the reader of a report alone
	Call   int64 // when it was sent, in ns of a clock that all clients share
	Return int64 // when its replies had come; has no meaning unless the outcome is OK
	Outcome
	Ops []Op
}

// shownValues is how much of a read's end a report shows.
const shownValues = 8

// String shows of a long read only the end.
func (op Op) String() string {
	switch {
	case op.isRead() && len(op.Values) > shownValues:
		tail := fmt.Sprint(op.Values[len(op.Values)-shownValues:])
		return fmt.Sprintf("read %s [... %s (%d values)", op.Key, tail[1:], len(op.Values))
	case op.isRead():
		return fmt.Sprintf("read %s %v", op.Key, op.Values)
	case op.Length != 0:
		return fmt.Sprintf("append %s %d -> %d", op.Key, op.Append, op.Length)
	}
	return fmt.Sprintf("append %s %d", op.Key, op.Append)
}

// String is one line.
func (t Transaction) String() string {
	ops := make([]string, len(t.Ops))
	for i, op := range t.Ops {
		ops[i] = op.String()
		if op.isRead() && t.Outcome != OK {
			ops[i] = "read " + op.Key
		}
	}
	end := "?"
	if t.Outcome == OK {
		end = time.Duration(t.Return).String()
	}
	return fmt.Sprintf("client %d, %v to %s, %s: %s", t.Client, time.Duration(t.Call), end, t.Outcome, strings.Join(ops, "; "))
}
