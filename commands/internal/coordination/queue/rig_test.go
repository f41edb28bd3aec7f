package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands/internal/enginetest"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

const (
	minute = 60_000 // ms
	day    = 24 * 60 * minute
)

// rig is an engine with a clock.
type rig struct {
	*enginetest.Log
	now int64
}

func newRig(t rapid.TB) *rig { return &rig{enginetest.NewLog(t), 1_700_000_000_000} }

// do applies a command whose arguments have no spaces. It must not fail.
func (r *rig) do(format string, args ...any) resp.Reply {
	r.T.Helper()
	line := fmt.Sprintf(format, args...)
	reply := r.Do(r.now, strings.Fields(line)...)
	if reply.IsError() {
		r.T.Fatalf("%.100s: %s", line, reply.Str)
	}
	return reply
}

// pass advances the clock, and applies entries until all that is due has expired.
func (r *rig) pass(ms int64) {
	r.now += ms
	for range 100 {
		r.do("DEL nothing")
	}
}

// fail pushes an item to the front of q, and reserves and NACKs it.
func (r *rig) fail(q, item, options, reason string) (ticket int64) {
	r.do("RPUSH %s %s", q, item)
	ticket = r.do("RESERVE %s w PX 1000 %s", q, options).Elems[0].Int
	r.do("NACK %s %d BACK ERROR %s", q, ticket, reason)
	return ticket
}

// column returns one field of each row that a cursor command lists. options follow the cursor.
func (r *rig) column(field, command, options string) (values []string) {
	r.T.Helper()
	for cursor := ""; cursor != "0"; {
		reply := r.do("%s 0%s COUNT 3000 %s", command, cursor, options)
		for _, row := range reply.Elems[1].Elems {
			if value := resputil.Field(row, field); value.Kind == resp.IntKind {
				values = append(values, fmt.Sprint(value.Int))
			} else {
				values = append(values, value.Str)
			}
		}
		cursor = reply.Elems[0].Str
	}
	return values
}

// hiddenKeys returns the number of keys beside database 0.
func (r *rig) hiddenKeys() (n int) {
	r.Engine.Inspect(0, func(tx *store.Tx) { n = tx.Reserved().Len() })
	return n
}

func expect(t *testing.T, what string, got any, want string) {
	t.Helper()
	if text := fmt.Sprint(got); text != want {
		t.Errorf("%s: got %.300s, want %s", what, text, want)
	}
}
