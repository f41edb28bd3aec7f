package script

import (
	"strconv"
	"strings"
	"testing"

	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// A machine that was never used holds what one that was used does: which of them a
// node has at hand differs.
func TestANewMachineIsLikeAUsedOne(t *testing.T) {
	m := newMachine(apiV7)
	for _, name := range []string{"KEYS", "ARGV"} {
		if v := m.Globals.Get(name); v != nil {
			t.Errorf("%s is %v before the first program, and nil after it", name, v)
		}
	}
}

func TestCompiledProgramsFitTheBudget(t *testing.T) {
	const allowed = 1 << 20
	h, tx := &host{}, store.New(ring.SlotOf).Begin(1, 1)
	tx.Cost().Budget = allowed
	compile := func(key string, parts int) resp.Reply {
		_, refusal := h.compile(tx, source{key: key, text: "return 1" + strings.Repeat("+1", parts/2)})
		return refusal
	}
	for i := range 4 {
		compile(strconv.Itoa(i), allowed/partBytes*3/10)
		h.compiled.get("0")
	}
	if h.compiled.get("3") == nil || h.compiled.get("0") == nil || h.compiled.get("1") != nil {
		t.Error("the least recently used program was not the one to go")
	}
	if refusal := compile("large", 3*allowed/partBytes); refusal.IsError() || h.compiled.get("large") != nil {
		t.Errorf("a program above the budget must run, but not be cached: %s", refusal.Str)
	}
	if refusal := compile("too large", 5*allowed/partBytes); refusal.Str != errProgramMemory.Str {
		t.Errorf("a program above four budgets: got %q", refusal.Str)
	}
	for i := range allowed / 100 {
		compile("empty "+strconv.Itoa(i), 0)
	}
	if n := h.compiled.order.Len(); n > allowed/scriptBytes || n != len(h.compiled.byKey) {
		t.Errorf("%d small programs are cached, under %d keys", n, len(h.compiled.byKey))
	}
}
