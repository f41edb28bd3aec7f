package session

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/script"
)

// plannedOps makes ops of words such as "set0", "eval01" or "get1*4": a command, its groups, and a count for it and
// the words since the last count.
func plannedOps(table *commands.Table, words string) (ops []op) {
	from := 0
	for word := range strings.FieldsSeq(words) {
		word, count, _ := strings.Cut(word, "*")
		name := strings.TrimRight(word, "012")
		args := map[string][]string{"set": {name, "k", "v"}, "mset": {name, "k", "v"}, "eval": {name, "return", "1", "k"}, "lock": {name, "k", "me", "9"}}[name]
		if args == nil {
			args = []string{name, "k"}
		}
		o := op{spec: table.Lookup(name), args: args, slow: isSlowRead(table.Lookup(name)), route: scattered}
		for i, group := range word[len(name):] {
			o.groups, o.route = o.groups|1<<(group-'0'), min(route(i), acrossGroups)
		}
		o.call = newCall(o.spec, args)
		ops = append(ops, o)
		if times := 0; count != "" {
			fmt.Sscan(count, &times)
			for end := len(ops); times > 1; times-- {
				ops = append(ops, ops[from:end]...)
			}
			from = len(ops)
		}
	}
	return ops
}

func TestPlan(t *testing.T) {
	scripts, err := script.Groups(script.Config{Table: func() *commands.Table { return nil }, Owner: func(uint16) int { return 0 }, Groups: func() int { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	ordered, unordered, table := mode{ordered: true, shares: allKinds}, mode{shares: allKinds}, commands.NewTable(append(commands.DataGroups(), scripts...)...)
	for _, c := range []struct {
		ops    string
		mode   mode
		runner runner
		sizes  string // of the segments
	}{
		{"set0 get0 eval0", ordered, byGroup, "[3]"},
		{"set0 smembers0 set0", ordered, byGroup, "[1]"},
		{"set0 set0 set1 set0", ordered, byGroup, "[2]"},
		{"set0 set0 set1 set0", unordered, byGroup, "[3 1]"},
		{"set0 set1*50", unordered, byGroup, "[50 50]"},
		{"set0 set1*3", mode{failed: 2}, byGroup, "[3]"},
		{"get0 get1 get0 get2", ordered, orderedReads, "[2 1 1]"},
		{"get0 get1 eval0", ordered, orderedReads, "[1 1]"},
		{"get0 get1", mode{ordered: true}, byGroup, "[1]"},
		{"set0 set1*2", ordered, byGroup, "[1]"},
		{"set0 get1*3", ordered, batched, "[6]"},
		{"set0 set1*3", mode{ordered: true, shares: plainReads}, byGroup, "[1]"},
		{"set0 set1*3 mset01 set0", ordered, batched, "[6]"},
		{"set0 set1*3 eval0", ordered, batched, "[6]"},
		{"set0 set1*3 keys set0", ordered, batched, "[6]"},
		{"set0 set1*600", ordered, batched, "[1024]"},
		{"eval0 eval1*4", ordered, byGroup, "[1]"},
		{"eval0 set1*5", ordered, evaluated, "[10]"},
		{"eval0 set1*5 lock0", ordered, evaluated, "[10]"},
		{"eval0 set1*5", mode{ordered: true, shares: allKinds &^ scriptOps}, byGroup, "[1]"},
		{"eval01*2", unordered, evaluated, "[2]"},
		{"eval01", ordered, atomically, "[1]"},
		{"mset01*9", ordered, atomically, "[1]"},
		{"set0 mset01 set0", unordered, byGroup, "[1]"},
		{"keys keys", ordered, scatter, "[1]"},
	} {
		var p plan
		var sizes []int
		p.make(plannedOps(table, c.ops), c.mode)
		for _, s := range p.segments {
			sizes = append(sizes, len(s.ops))
		}
		if p.runner != c.runner || fmt.Sprint(sizes) != c.sizes {
			t.Errorf("%s with %+v: runner %d with segments of %v, want %d with %s", c.ops, c.mode, p.runner, sizes, c.runner, c.sizes)
		}
	}
}
