package node

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/internal/rdb"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// costCase is a command of testdata/cost_cases.txt.
type costCase struct {
	text   string
	args   []string
	linear bool
}

var repeated = regexp.MustCompile(`\{.*?\}`)

// costCases returns the cases for each kind of value.
func costCases(t *testing.T) map[string][]costCase {
	t.Helper()
	return readCases(t, "testdata/cost_cases.txt", 100)
}

func readCases(t *testing.T, path string, repeats int) map[string][]costCase {
	t.Helper()
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	cases, kind, spelled := map[string][]costCase{}, "", placeholders()
	for line := range strings.Lines(string(file)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		} else if line[0] == '[' {
			kind = strings.Trim(line, "[]")
			continue
		}
		for text := range strings.SplitSeq(line, "; ") {
			text, linear := strings.CutPrefix(text, "!")
			args := strings.Fields(repeated.ReplaceAllStringFunc(text, func(group string) (all string) {
				for i := range repeats {
					all += strings.ReplaceAll(strings.Trim(group, "{}"), "#", strconv.Itoa(i+1))
				}
				return all
			}))
			for name, value := range spelled {
				args = replaced(args, name, value)
			}
			cases[kind] = append(cases[kind], costCase{text, replaced(args, "REPEATS", strconv.Itoa(repeats)), linear})
		}
	}
	for kind := range valueKinds {
		cases[kind] = append(cases[kind], cases["all"]...)
	}
	delete(cases, "all")
	return cases
}

func replaced(args []string, old, with string) []string {
	args = slices.Clone(args)
	for i := range args {
		if args[i] == old {
			args[i] = with
		}
	}
	return args
}

// valueKinds has the commands that build each kind of value: once for each element, and then once. N is the
// element's number, and TEXT is that number with padding, except for the first.
var valueKinds = map[string]struct{ each, last string }{
	"string":       {"APPEND k TEXT; APPEND k " + strings.Repeat("a", 200) + "; PFADD sketch N", "SETRANGE short 5000 x; SET one x; COPY k flat; COPY flat k REPLACE; DEL flat"},
	"list":         {"RPUSH k TEXT 1", "LOCK lock me 900000"},
	"set":          {"SADD k TEXT", "PICK k"},
	"hash":         {"HSET k N TEXT 1 TEXT", ""},
	"zset":         {"ZADD k 0.5 TEXT", ""},
	"geo":          {"GEOADD k 1 1 TEXT", ""},
	"stream":       {"XADD k N a TEXT b N c N", "XGROUP CREATE k new 0; XGROUP CREATE k read 0; XREADGROUP GROUP read c STREAMS k >"},
	"consumers":    {"XGROUP CREATE k TEXT 0 MKSTREAM; XGROUP CREATECONSUMER k 1 TEXT", "XADD k 1 f v; XREADGROUP GROUP 1 1 STREAMS k >"},
	"queue":        {"RPUSH k TEXT; RESERVE k w PX 900000; SCHEDULE k TEXT DELAY 900000 ID N", "RPUSH k v"},
	"dead-letters": {"RPUSH k TEXT; RESERVE k w PX 900000; DEADLETTER k N ERROR e", ""},
	"lock":         {"LOCK k N 900000 SHARED", ""},
	"keys":         {"SADD TEXT 1", ""},
	"leases":       {"LEASE GRANT 900000; LEASE DO 1 SADD k TEXT; LEASE DO 1 SET TEXT v", ""},
	"scripts":      {"FUNCTION LOAD LIBRARY", "SCRIPT LOAD return"},
	"channels":     {"coordd.subscribers node 1 1 cTEXT 1 pTEXT* 1 sTEXT 1", ""},
}

// library returns one with the function f<number>.
func library(number, code string) string {
	return "#!lua name=l" + number + "\nredis.register_function{function_name='f" + number + "', flags={'no-writes'}, callback=function() end} " + code
}

// placeholders are the arguments that the file of cases cannot spell.
func placeholders() map[string]string {
	long := "local function f() end " + strings.Repeat("f() ", 50_000)
	return map[string]string{
		"MAX": "2000000000", "LONG": long, "LONGLIBRARY": library("0", long), "NAMES": strings.Repeat("do local "+strings.Repeat("a,", 190)+"a end ", 500),
		"LIBRARIES": string(rdb.AppendFunctions(nil, []string{library("0", long)})), "RETURN": fmt.Sprintf("%x", sha1.Sum([]byte("return"))),
	}
}

// shape is the number of a value's elements, and their padding in bytes.
type shape struct{ elements, padding int }

const sweepTime = 1_700_000_000_000

// sweepStore is a store that returns to one state before each case.
type sweepStore struct {
	table  *commands.Table
	store  *store.Store
	engine *commands.Engine
	start  *store.Savepoint
	kind   string
	dumped string
}

func newSweepStore(t *testing.T, table *commands.Table, kind string, s shape) *sweepStore {
	t.Helper()
	r := &sweepStore{table: table, kind: kind, store: store.New(ring.SlotOf)}
	tx := r.store.Begin(1, sweepTime)
	run := func(lines, number, text string) {
		for line := range strings.SplitSeq(lines, "; ") {
			if line == "" {
				continue
			}
			args := replaced(replaced(strings.Fields(strings.ReplaceAll(line, "TEXT", text)), "N", number), "LIBRARY", library(number, "--"+text))
			if reply := table.Run(tx, args); reply.IsError() {
				t.Fatalf("%s: %s", line, reply.Str)
			}
			tx.Done()
		}
	}
	for i := range s.elements {
		run(valueKinds[kind].each, strconv.Itoa(i+1), strconv.Itoa(i+1)+strings.Repeat("x", min(i, 1)*s.padding))
	}
	run(valueKinds[kind].last, "", "")
	r.dumped = table.Run(tx, []string{"DUMP", "k"}).Str
	r.reset()
	return r
}

func (r *sweepStore) reset() {
	if r.start != nil {
		r.store.Rollback(r.start)
	}
	r.start, r.engine = r.store.Savepoint(), commands.NewEngine(r.table, r.store)
	r.engine.KeepCommands()
	r.engine.Wake(blockstate.New(func() *commands.Table { return r.table }).Wake)
}

func (r *sweepStore) snapshot(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	if _, err := r.store.Freeze().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// reloaded returns a replica that starts from a snapshot.
func (r *sweepStore) reloaded(t *testing.T, snapshot []byte) *sweepStore {
	t.Helper()
	c := &sweepStore{table: r.table, store: store.New(ring.SlotOf), dumped: r.dumped}
	if _, err := c.store.ReadFrom(bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	c.reset()
	return c
}

// apply applies a log command that is not a batch.
func (r *sweepStore) apply(args ...string) string {
	return string(r.engine.Apply(2, sweepTime, [][]byte{core.EncodeCommand(nil, 0, args)})[0])
}

// run runs a command with the default limits, and returns its reply and what it was charged.
func (r *sweepStore) run(args []string, cost store.Cost) (resp.Reply, store.Cost) {
	tx := r.store.Begin(2, sweepTime)
	*tx.Cost() = cost
	tx.Seed(1)
	reply := r.table.Run(tx, args)
	tx.Done()
	return reply, *tx.Cost()
}

func inTransaction(args []string, times int, readOnly bool) []string {
	work := commands.Transaction{Calls: slices.Repeat([]commands.Call{{Args: args}}, times)}
	return work.Encode(readOnly)
}
