package load

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

// drawList makes a history of a list: each operation takes effect somewhere in its time,
// and some never tell. In one of two histories an answer is that of another operation.
func drawList(r *rand.Rand) []porcupine.Operation {
	var ops []porcupine.Operation
	var list []string
	at := int64(0)
	for i := range 4 + r.IntN(8) {
		at += int64(r.IntN(10))
		op := porcupine.Operation{ClientId: i, Call: at - int64(r.IntN(15)), Return: at + int64(r.IntN(15))}
		open := r.IntN(4) == 0
		out := outcome{unknown: open, reply: resp.Null}
		if op.Input = []string{"RPOP", "key"}; r.IntN(2) == 0 {
			op.Input = []string{"LPUSH", "key", fmt.Sprint(i)}
		}
		switch {
		case open && r.IntN(2) == 0: // and it takes no effect
		case op.Input.([]string)[0] == "LPUSH":
			list = append([]string{op.Input.([]string)[2]}, list...)
			out.reply = resp.Int(int64(len(list)))
		case len(list) > 0:
			out.reply = resp.Bulk(list[len(list)-1])
			list = list[:len(list)-1]
		}
		if open {
			op.Return = math.MaxInt64
		}
		op.Output = out
		ops = append(ops, op)
	}
	if i, j := r.IntN(2*len(ops)), r.IntN(len(ops)); i < len(ops) && !isOpen(ops[i]) && !isOpen(ops[j]) {
		ops[i].Output = ops[j].Output
	}
	return ops
}

// TestNarrow: what is found in short histories is what porcupine finds, also where it is
// foreseen what will be popped.
func TestNarrow(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	model, found := Lists().model, map[bool]int{}
	for range 3000 {
		ops := drawList(r)
		want := porcupine.CheckOperations(model, ops)
		narrowed, ok := narrow(model, ops)
		if ok != want || ok && !porcupine.CheckOperations(model, narrowed) {
			t.Fatalf("linearizable: %v; found: %v\n%v\n%v", want, ok, ops, narrowed)
		}
		if _, err := Lists().check(ops, time.Minute); (err == nil) != want {
			t.Fatalf("linearizable: %v; with foresight: %v\n%v", want, err, ops)
		}
		found[ok]++
	}
	if found[true] < 300 || found[false] < 300 {
		t.Errorf("linearizable or not: %v", found)
	}
}

// TestManyOpen: a long history with eight pushes of unknown outcome, of which two took
// effect, is judged at once; porcupine alone sees millions of ways, and had no time for it.
func TestManyOpen(t *testing.T) {
	var ops []porcupine.Operation
	did := func(r resp.Reply, args ...string) {
		at := int64(10 * len(ops))
		ops = append(ops, porcupine.Operation{Input: args, Call: at, Output: outcome{reply: r}, Return: at + 5})
	}
	for i := range mostUnknown {
		did(resp.Null, "LPUSH", "key", fmt.Sprint("open", i))
		ops[i].Output, ops[i].Return = outcome{unknown: true}, math.MaxInt64
	}
	for i := range opsPerKey / 2 {
		value, length := fmt.Sprint(i), int64(1)
		if i == 300 {
			length = 3
		}
		did(resp.Int(length), "LPUSH", "key", value)
		if i == 300 {
			did(resp.Bulk("open5"), "RPOP", "key")
			did(resp.Bulk("open2"), "RPOP", "key")
		}
		did(resp.Bulk(value), "RPOP", "key")
	}
	if _, err := Lists().check(ops, time.Millisecond); err != nil {
		t.Error(err)
	}
}

// TestForeseen: of each two elements that are pushed at a time, with a pop between them,
// only the pops tell forty elements later which was first. Without foresight there are more
// ways than can be followed.
func TestForeseen(t *testing.T) {
	const length = 40
	var ops []porcupine.Operation
	var list []string // from the right
	at := int64(0)
	did := func(r resp.Reply, args ...string) {
		ops = append(ops, porcupine.Operation{Input: args, Call: at, Output: outcome{reply: r}, Return: at + 5})
	}
	push := func(value string) {
		list = append(list, value)
		did(resp.Int(int64(len(list))), "LPUSH", "key", value)
	}
	pop := func() {
		did(resp.Bulk(list[0]), "RPOP", "key")
		list = list[1:]
	}
	for i := range length {
		at += 10
		push(fmt.Sprint("first", i))
	}
	for i := range 3 * length {
		at += 10
		push(fmt.Sprint("b", i))
		pop()
		push(fmt.Sprint("a", i))
		at += 10
		pop()
	}
	slices.Reverse(ops) // those of a time are tried in the wrong order
	if _, err := Lists().check(ops, time.Millisecond); err != nil {
		t.Error(err)
	}
}

func TestNarrowLeavesOutUnknownOutcomesWithoutEffect(t *testing.T) {
	ops := []porcupine.Operation{
		{Input: []string{"LPUSH", "l", "lost"}, Output: outcome{unknown: true}, Call: 0, Return: math.MaxInt64},
		{Input: []string{"LPUSH", "l", "a"}, Output: outcome{reply: resp.Int(1)}, Call: 1, Return: 2},
	}
	if narrowed, ok := narrow(Lists().model, ops); !ok || len(narrowed) != 1 {
		t.Fatalf("narrowed to %v, %v", narrowed, ok)
	}
}
