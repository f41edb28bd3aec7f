package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

// What others take away is forgotten in the end, and nothing else is.
func TestMemoryOfTriesIsBounded(t *testing.T) {
	e := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(enginetest.Slot))
	var index uint64
	do := func(args ...string) resp.Reply {
		index++
		reply, _, err := resp.Parse(e.Apply(index, 1000, [][]byte{core.EncodeCommand(nil, 0, args)})[0])
		if err != nil {
			t.Fatal(err)
		}
		return reply
	}
	comeBack := func(value string) {
		do("RPUSH", "q", value)
		ticket := do("RESERVE", "q", "w", "PX", "1000").Elems[0].Int
		do("NACK", "q", fmt.Sprint(ticket))
	}
	comeBack("stays")
	for i := range 1000 {
		comeBack(fmt.Sprint("v", i))
		do("RPOP", "q")
	}
	look := core.Spec{Name: "look", Flags: core.Read, Data: func(tx *store.Tx, _ []string) resp.Reply {
		_, byValue := tx.Reserved().Size(hiddenkey.TriesPrefix + "q")
		_, byPosition := tx.Reserved().Size(hiddenkey.ReturnedPrefix + "q")
		return resp.Int(int64(byValue + byPosition))
	}}
	if n := e.View(0, 0, 0, &look, nil).Int; n > 100 {
		t.Errorf("the tries of %d items are remembered, of a list of one", n)
	}
	if tries := do("RESERVE", "q", "w", "PX", "1000").Elems[2].Int; tries != 2 {
		t.Errorf("the item that stayed is at try %d, want 2", tries)
	}
}

// An item that is equal to one of an earlier list was never tried.
func TestTriesGoWithTheirList(t *testing.T) {
	for _, gone := range []string{
		"DEL q", "RPOP q", "LREM q 0 job", "LTRIM q 1 0", "PEXPIRE q 1", "SET q x|DEL q", "RENAME q r", "RENAME fresh q", "COPY fresh q REPLACE",
		"SORT fresh ALPHA STORE q", "MOVE q 1", "LMOVE q r LEFT LEFT", "SWAPDB 0 1", "FLUSHDB",
	} {
		l := enginetest.NewLog(t)
		l.Do(1000, "RPUSH", "fresh", "job")
		l.Do(1000, "RPUSH", "q", "job")
		for range 2 {
			ticket := l.Do(1000, "RESERVE", "q", "w", "PX", "1000").Elems[0].Int
			l.Do(1000, "NACK", "q", fmt.Sprint(ticket))
		}
		for line := range strings.SplitSeq(gone, "|") {
			if reply := l.Do(1000, strings.Fields(line)...); reply.IsError() {
				t.Fatalf("%s: %s", line, reply.Str)
			}
		}
		l.Do(2000, "RPUSH", "q", "job")
		reply := l.Do(2000, "RESERVE", "q", "w", "PX", "1000", "MAXTRIES", "2")
		dead := l.Do(2000, "EXISTS", "{q}:dead").Int
		if len(reply.Elems) != 3 || reply.Elems[2].Int != 1 || dead != 0 {
			t.Errorf("%s: the next list's item is reserved with %v, want try 1; %d lists of the dead", gone, reply, dead)
		}
	}
}

// A worker cannot know the size of the items that it asks for.
func TestConcurrentWorkerGetsAMegabyteAtATime(t *testing.T) {
	const kb = 1 << 10
	for _, c := range []struct {
		sizes  []int
		option string
		want   int
	}{
		{[]int{512 * kb, 512 * kb, 1}, "CONCURRENT", 2},
		{[]int{1, 2048 * kb, 1}, "CONCURRENT", 1},
		{[]int{2048 * kb, 1}, "CONCURRENT", 1},
		{[]int{1, 2048 * kb, 1}, "", 3},
	} {
		r := newRig(t)
		for _, size := range c.sizes {
			r.do("LPUSH q %s", strings.Repeat("x", size))
		}
		got, left := len(r.do("RESERVE q w PX 1000 COUNT 9 %s", c.option).Elems), int(r.do("LLEN q").Int)
		if got != c.want || left != len(c.sizes)-c.want {
			t.Errorf("%v %s: got %d items and left %d, want %d", c.sizes, c.option, got, left, c.want)
		}
	}
}
