package migrate

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/internal/testing/short"
	"coordd/server/servertest"
)

// startCoordd starts a node with settings, given as names and values.
func startCoordd(t *testing.T, settings string) *peer {
	var options []servertest.Option
	for pair := range slices.Chunk(strings.Fields(settings), 2) {
		options = append(options, servertest.WithSetting(pair[0], pair[1]))
	}
	node := connect(t, servertest.Start(t, options...).Addr())
	if steps, ok := strings.CutPrefix(settings, "request-max-steps "); ok {
		node.run("CONFIG SET request-max-steps " + steps) // at startup it reaches the log with a delay
	}
	return node
}

// fileOf returns an RDB file with libraries and the key "k".
func fileOf(v rdb.Value, libraries ...string) []byte {
	var file bytes.Buffer
	w := rdb.NewFileWriter(&file, rdb.Target{}, 14)
	for _, source := range libraries {
		w.Function(source)
	}
	w.Key(0, "k", &v, math.MaxInt64/2)
	w.Close()
	return file.Bytes()
}

func libraryOf(name, function, code string) string {
	return fmt.Sprintf("#!lua name=%s\n%s\nredis.register_function('%s', function() return 1 end)", name, code, function)
}

func textOf(bytes int) rdb.Value {
	return rdb.Value{Kind: rdb.String, Text: strings.Repeat("x", bytes)}
}

// listEndingIn returns a list whose long element is not in its first piece.
func listEndingIn(bytes int) rdb.Value {
	return rdb.Value{Kind: rdb.List, Elems: []string{"first", strings.Repeat("x", bytes)}}
}

func setOf(members int) rdb.Value {
	v := rdb.Value{Kind: rdb.Set}
	for i := range members {
		v.Elems = append(v.Elems, fmt.Sprint("m", i))
	}
	return v
}

func streamOf(entries int, deleted uint64) rdb.Value {
	s := &rdb.Stream{Last: rdb.ID{Millis: uint64(entries)}, Deleted: rdb.ID{Millis: deleted}, Added: uint64(entries)}
	for i := range entries {
		s.Entries = append(s.Entries, rdb.Entry{ID: rdb.ID{Millis: uint64(i + 1)}, Fields: []string{"f", "v"}})
	}
	return rdb.Value{Kind: rdb.StreamKind, Stream: s}
}

func streamOfOneEntry(fields int) rdb.Value {
	v := streamOf(1, 0)
	v.Stream.Entries[0].Fields = setOf(2 * fields).Elems
	return v
}

func streamWithPending(entries int) rdb.Value {
	v := streamOf(entries, 0)
	group := rdb.Group{Name: "g", Last: v.Stream.Last, Consumers: []rdb.Consumer{{Name: "c"}}}
	for _, e := range v.Stream.Entries {
		group.Pending = append(group.Pending, rdb.Pending{ID: e.ID, Times: 1})
		group.Consumers[0].Pending = append(group.Consumers[0].Pending, e.ID)
	}
	v.Stream.Groups = []rdb.Group{group}
	return v
}

const valkeyLibrary = "#!lua name=valkey\nserver.register_function('v', function() return 1 end)"

// dryRunCase is an import. want is a part of the error, or "" if it succeeds.
type dryRunCase struct {
	name, settings string
	setup          [][]string
	rules          string // of the user, beyond all permissions
	file           []byte
	opts           Options
	want           string
	warning        string
}

func libraryCases() []dryRunCase {
	small, inCluster := textOf(1), [][]string{{"FUNCTION", "LOAD", libraryOf("old", "f", "")}}
	broken, skip := libraryOf("broken", "b", "local x = nosuch"), Options{SkipUnsupported: true}
	return []dryRunCase{
		{name: "Valkey's names", file: fileOf(small, valkeyLibrary)},
		{name: "failing library", file: fileOf(small, broken), want: `library "broken": ERR Error registering functions`},
		{name: "failing library skipped", file: fileOf(small, broken, library(1)), opts: skip, warning: `library "broken"`},
		{name: "many functions", file: fileOf(small, libraryOf("a", "f", "for i = 1, 500 do redis.register_function('f' .. i, function() end) end"))},
		{name: "other engine", file: fileOf(small, "#!js name=js\n"), want: `engine "js"`},
		{name: "library exists", setup: inCluster, file: fileOf(small, libraryOf("old", "g", "")), want: "already exists"},
		{name: "library twice", file: fileOf(small, library(1), library(2)), want: "already exists"},
		{name: "function exists", setup: inCluster, file: fileOf(small, libraryOf("new", "F", "")), opts: Options{Replace: true},
			want: `function "f" already exists in library "old"`},
		{name: "function exists, skipped", setup: inCluster, file: fileOf(small, libraryOf("new", "f", "")), opts: Options{SkipExisting: true},
			warning: `library "new"`},
		{name: "function twice", file: fileOf(small, libraryOf("a", "f", ""), libraryOf("b", "f", "")), want: `already exists in library "a"`},
		{name: "function moves", setup: inCluster, file: fileOf(small, libraryOf("old", "g", ""), libraryOf("new", "f", "")), opts: Options{Replace: true}},
		{name: "library denied", settings: "groups 2", rules: "-function|load", file: fileOf(small, library(1)), want: "NOPERM"},
		{name: "library over proto-max-bulk-len", settings: "proto-max-bulk-len 1mb",
			file: fileOf(small, libraryOf("a", "f", "--"+textOf(2<<20).Text)), want: "proto-max-bulk-len"},
	}
}

func keyCases() []dryRunCase {
	small, large := fileOf(textOf(1)), fileOf(textOf(2<<20))
	return []dryRunCase{
		{name: "key exists", setup: [][]string{{"SET", "k", "v"}}, file: small, want: "already exists"},
		{name: "held lock", setup: [][]string{{"LOCK", "k", "me", "600000"}}, file: small, opts: Options{Replace: true}, want: "held lock"},
		{name: "RESTORE denied", rules: "-restore", file: small, want: "NOPERM"},
		{name: "EXEC denied", rules: "-exec", file: large, want: "NOPERM"},
		{name: "PEXPIREAT denied", rules: "-pexpireat", file: large, want: "NOPERM"},
		{name: "no INFO or CONFIG", rules: "-info -config", file: fileOf(listEndingIn(2<<20), library(1))},
		{name: "only a part of INFO", rules: "-info +info|server", file: small},
		{name: "element over request-max-steps", settings: "request-max-steps 1000000", file: fileOf(listEndingIn(30 << 20)), want: "request-max-steps"},
		{name: "wide entry within request-max-memory", settings: "request-max-memory 1mb", file: fileOf(streamOfOneEntry(15_000))},
		{name: "memory is full", settings: "maxmemory 1", file: small, want: "OOM"},
		{name: "disk is full", settings: "disk-reserve 1000000gb", file: small, want: "DISKFULL"},
		{name: "element over request-max-memory", settings: "request-max-memory 4mb", file: fileOf(listEndingIn(5 << 20)), want: "request-max-memory"},
		{name: "element within request-max-memory", settings: "request-max-memory 4mb", file: fileOf(listEndingIn(3 << 20))},
		{name: "element over proto-max-bulk-len", settings: "proto-max-bulk-len 1mb", file: fileOf(listEndingIn(2 << 20)), want: "proto-max-bulk-len"},
		{name: "entries over request-max-memory", settings: "request-max-memory 1mb", file: fileOf(streamOf(20_000, 0))},
		{name: "value of request-max-memory", settings: "request-max-memory 1mb", file: fileOf(textOf(1<<20 - 30))},
		{name: "members over request-max-steps", settings: "request-max-steps 1000000", file: fileOf(setOf(34_000))},
		{name: "groups within request-max-steps", settings: "request-max-steps 1000000", file: fileOf(streamWithPending(500))},
		{name: "groups over request-max-steps", settings: "request-max-steps 1000000", file: fileOf(streamWithPending(50_000)), want: "request-max-steps"},
		{name: "string of many budgets", settings: "request-max-memory 16mb", file: fileOf(textOf(80 << 20))},
		{name: "largest RESTORE", settings: "request-max-memory 16mb", file: fileOf(setOf(34_000))},
		{name: "stream that XSETID refuses", file: fileOf(streamOf(20_000, 30_000)), want: "last ID is below a deleted one"},
	}
}

// Check must refuse exactly the imports that Load refuses, and otherwise report the same.
func TestCheckPredictsLoad(t *testing.T) {
	short.Skip(t)
	for _, c := range slices.Concat(libraryCases(), keyCases()) {
		t.Run(c.name, func(t *testing.T) {
			admin := startCoordd(t, c.settings)
			for _, command := range c.setup {
				must(admin.conn.Call(command...))
			}
			user := admin
			if c.rules != "" {
				admin.run("ACL SETUSER importer on >pw ~* +@all " + c.rules)
				user = connect(t, "redis://importer:pw@"+admin.Addr)
			}
			state := func() string { return admin.run("DBSIZE") + admin.run("FUNCTION LIST WITHCODE") }
			before := state()
			predicted, checkErr := Check(t.Context(), user.Dial, bytes.NewReader(c.file), c.opts)
			if state() != before {
				t.Error("Check changed the cluster")
			}
			ctx := t.Context()
			if c.want != "" { // Load retries for a minute if the node closes the connection
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, 2*time.Second)
				defer cancel()
			}
			report, loadErr := Load(ctx, user.Dial, bytes.NewReader(c.file), c.opts)
			if refused := c.want != ""; (checkErr != nil) != refused || (loadErr != nil) != refused {
				t.Fatalf("want %q\nCheck: %v\nLoad: %v", c.want, checkErr, loadErr)
			}
			expectText(t, checkErr, c.want)
			expectText(t, predicted.Warnings, c.warning)
			if loadErr == nil && (!reflect.DeepEqual(predicted, report) || report.Keys != 1) {
				t.Errorf("predicted %+v, got %+v", predicted, report)
			}
		})
	}
}

func TestTryLibraryAgreesWithFunctionLoad(t *testing.T) {
	short.Skip(t)
	libraries := []string{
		library(1),
		valkeyLibrary,
		"#!lua name=empty\n",
		"#!lua name=\"quoted\"\nredis.register_function('f', function() end)",
		"#!lua\nredis.register_function('f', function() end)",
		libraryOf("syntax", "f", "end"),
		libraryOf("name", "not-a-name", ""),
		libraryOf("calls", "f", "redis.call('PING')"),
		libraryOf("memory", "f", "local s = ('x'):rep(8 * 2^20)"),
		libraryOf("steps", "f", "for i = 1, 2e7 do end"),
		libraryOf("complex", "f", "local x = 0 "+strings.Repeat("x = x + 1 ", 30_000)),
		libraryOf("long", "f", "--"+textOf(3<<19).Text),
	}
	for _, settings := range []string{"", "request-max-memory 1mb", "request-max-steps 1000000", "max-feature-version 9"} {
		cluster := startCoordd(t, settings)
		capacity := ParseCapacity(remote.ParseInfo(cluster.run("INFO")))
		for _, source := range libraries {
			cluster.run("FUNCTION FLUSH")
			_, err := cluster.conn.Call("FUNCTION", "LOAD", source)
			if functions, refusal := capacity.TryLibrary(source); (refusal != "") != (err != nil) || err == nil && len(functions) != 1 {
				t.Errorf("%s: %.20q: predicted %q and %q, got %v", settings, source, functions, refusal, err)
			}
		}
	}
}

func TestCheckWarnsOfDataOverMaxmemory(t *testing.T) {
	for settings, want := range map[string]int{"": 0, "maxmemory 10gb": 0, "maxmemory 20mb": 1} {
		cluster := startCoordd(t, settings)
		report := must(Check(t.Context(), cluster.Dial, bytes.NewReader(fileOf(textOf(21<<20))), Options{}))
		if len(report.Warnings) != want {
			t.Errorf("%s: warnings %v", settings, report.Warnings)
		}
	}
}

func TestImportOfRDB15(t *testing.T) {
	const file = "REDIS0015\xf2\x00\x02\x01a\x02bb\xfe\x00" + "\x20\x04hash\x00\xc0\x01\x01x" + "\x21\x07limiter\x01" + "\x00\x01k\x01v" +
		"\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	cluster := startCoordd(t, "")
	_, err := cluster.importFile([]byte(file), Options{})
	expectText(t, err, `unsupported type gcra (use --skip-unsupported): "limiter"`)
	must(cluster.importFile([]byte(file), Options{SkipUnsupported: true}))
	cluster.expect("HMGET hash a bb", "1 x")
	cluster.expect("GET k", "v")
}

// Check may look at a batch as a whole, but must find the one key that stands in the way, wherever it is.
func TestCheckFindsOneKeyAmongMany(t *testing.T) {
	const keys = 300
	var file bytes.Buffer
	w := rdb.NewFileWriter(&file, rdb.Target{}, 14)
	for i := range keys {
		w.Key(0, fmt.Sprintf("k%03d", i), new(textOf(1)), math.MaxInt64/2)
	}
	w.Close()
	for _, c := range []struct{ setup, rules, want string }{
		{"PING", "~* +@all", ""},
		{"PING", "~* +@all -acl", ""},
		{"PING", "~* +@all -exists", ""},
		{"SET k000 v", "~* +@all", "already exists"},
		{"SET k157 v", "~* +@all", "already exists"},
		{"SET k299 v", "~* +@all -exists", "already exists"},
		{"PING", "%R~* ~k[01]* +@all", "NOPERM"},
		{"PING", "~* +@all -restore (~k[01]* +restore)", "NOPERM"},
	} {
		admin := startCoordd(t, "groups 2")
		admin.run(c.setup, "ACL SETUSER importer on >pw "+c.rules)
		user := connect(t, "redis://importer:pw@"+admin.Addr)
		report, err := Check(t.Context(), user.Dial, bytes.NewReader(file.Bytes()), Options{})
		if expectText(t, err, c.want); c.want == "" && (err != nil || report.Keys != keys) {
			t.Errorf("%+v: %d keys (error: %v)", c, report.Keys, err)
		}
	}
}
