package rules

import (
	"fmt"
	"go/ast"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/testhook"
	"coordd/server"
)

// notInApply lists the packages that the machine imports only for parts that apply does not run.
var notInApply = []string{
	"resp",          // has the server beside Reply
	"internal/wait", // wakes the views that wait for an entry
}

// engineTestSupport lists the only packages under commands and store that do not run in apply.
var engineTestSupport = []string{"commands/commandtest", "commands/internal/enginetest", "commands/transcript"}

// replyFiles are the part of package resp that apply does run.
var replyFiles = []string{
	"resp/append.go", "resp/builder.go", "resp/double.go", "resp/parse.go", "resp/reply.go", "resp/stream.go", "resp/token.go", "resp/transcode.go",
}

// applyPackages returns the directories of all code that may run in apply: what package machine imports,
// directly or not.
func applyPackages(files []sourceFile) map[string]bool {
	return importedBy(files, "commands/machine", notInApply)
}

// importedBy returns a directory and all that it imports, directly or not, without passing through some others.
func importedBy(files []sourceFile, root string, except []string) map[string]bool {
	imports := map[string][]string{}
	for _, f := range files {
		for _, spec := range f.tree.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			if dir, ours := strings.CutPrefix(imported, module+"/"); ours && !f.isTest() {
				imports[f.dir()] = append(imports[f.dir()], dir)
			}
		}
	}
	found := map[string]bool{}
	var visit func(dir string)
	visit = func(dir string) {
		if found[dir] || slices.Contains(except, dir) {
			return
		}
		found[dir] = true
		for _, imported := range imports[dir] {
			visit(imported)
		}
	}
	visit(root)
	return found
}

var (
	nondeterministicImports = []string{"math/rand", "math/rand/v2", "crypto/rand", "os", "syscall"}
	clockFunctions          = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}
)

// nondeterminism finds what could make two replicas differ: clocks, random sources, the host and goroutines.
func nondeterminism(f sourceFile) (faults []string) {
	fault := func(n ast.Node, text string) {
		faults = append(faults, fmt.Sprintf("%s:%d: %s", f.path, f.line(n), text))
	}
	for _, spec := range f.tree.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		if slices.Contains(nondeterministicImports, imported) {
			fault(spec, "imports "+imported+", but apply may use only its store and tx.Intn")
		}
		if imported == "time" && spec.Name != nil {
			fault(spec, "renames package time, which hides its calls from this test")
		}
	}
	for node := range ast.Preorder(f.tree) {
		switch n := node.(type) {
		case *ast.GoStmt:
			fault(n, "starts a goroutine in code that runs in apply")
		case *ast.SelectorExpr:
			switch pkg, _ := n.X.(*ast.Ident); {
			case pkg == nil:
			case pkg.Name == "time" && slices.Contains(clockFunctions, n.Sel.Name):
				fault(n, "uses time."+n.Sel.Name+", but apply knows only log time")
			case pkg.Name == "net" && !strings.HasSuffix(n.Sel.Name, "HostPort"):
				fault(n, "uses net."+n.Sel.Name+", but apply may use only its store")
			}
		}
	}
	return faults
}

func TestForbiddenInApply(t *testing.T) {
	files := sourceTree(t)
	inApply := applyPackages(files)
	for _, f := range files {
		if f.isTest() {
			continue
		}
		if !inApply[f.dir()] && !slices.Contains(replyFiles, f.path) {
			if (top(f.dir()) == "commands" || top(f.dir()) == "store") && !slices.Contains(engineTestSupport, f.dir()) {
				t.Errorf("package machine does not use %s; what runs outside apply belongs in frontend", f.path)
			}
			continue
		}
		for _, fault := range nondeterminism(f) {
			t.Error(fault)
		}
	}
}

func TestForbiddenInApplyFindsEachKind(t *testing.T) {
	for code, want := range map[string]int{
		`import "time"; func f() int64 { return time.Now().Unix() }`:                            1,
		`import "time"; var now = time.Now`:                                                     1,
		`import "time"; func f() { time.AfterFunc(time.Second, f) }`:                            1,
		`import clock "time"; func f() { clock.Now() }`:                                         1,
		`import "time"; func f(ms int64) bool { return time.UnixMilli(ms).After(time.Time{}) }`: 0,
		`import _ "math/rand/v2"`:                                                               1,
		`import "net"; func f() { net.LookupHost("") }`:                                         1,
		`import "net"; func f() { net.SplitHostPort("") }`:                                      0,
		`import _ "os"`:       1,
		`func f() { go f() }`: 1,
	} {
		if got := nondeterminism(parseSource(t, "store/a.go", []byte("package store; "+code))); len(got) != want {
			t.Errorf("%s: got %q, want %d faults", code, got, want)
		}
	}
}

// nodeTable returns the command table of a running node.
func nodeTable(t *testing.T) (table *commands.Table) {
	ctx := testhook.With(t.Context(), testhook.Hooks{Table: func(own any) { table = own.(*commands.Table) }})
	node, err := server.Start(ctx, server.Config{Ephemeral: true, Addr: "127.0.0.1:0", PeerAddr: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return table
}

// packageOf returns the directory of the package that declares a function.
func packageOf(function any) string {
	name := runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
	dir, symbol := path.Split(name)
	pkg, _, _ := strings.Cut(symbol, ".")
	return strings.TrimPrefix(dir+pkg, module+"/")
}

func TestForbiddenHandlersOutsideApplyPackages(t *testing.T) {
	table, inApply := nodeTable(t), applyPackages(sourceTree(t))
	specs := slices.Concat(table.All(), table.Internal())
	for _, spec := range table.All() {
		specs = append(specs, table.Subs(spec.Name)...)
	}
	for _, spec := range specs {
		if spec.Data != nil && !inApply[packageOf(spec.Data)] {
			t.Errorf("the handler of %s is in %s, which the determinism rule does not cover", spec.Name, packageOf(spec.Data))
		}
	}
}

// logCommandNames returns the names of log commands that a file spells out.
func logCommandNames(f sourceFile) (names []string) {
	isName := regexp.MustCompile(`^"coordd\.[a-z.-]+"$`)
	for node := range ast.Preorder(f.tree) {
		if literal, ok := node.(*ast.BasicLit); ok && isName.MatchString(literal.Value) {
			names = append(names, strings.Trim(literal.Value, `"`))
		}
	}
	return names
}

// Package logcmd lists exactly the log commands that a node has, and no other part of the server spells one out.
func TestForbiddenLogCommandsOutsideCatalogue(t *testing.T) {
	var listed []string
	for _, f := range sourceTree(t) {
		names := logCommandNames(f)
		switch {
		case f.dir() == "internal/logcmd":
			listed = append(listed, names...)
		case names != nil && !f.isTest() && slices.Contains([]string{"commands", "frontend", "internal", "server", "store", "raftfsm"}, top(f.dir())):
			t.Errorf("%s spells out %q; use package logcmd", f.path, names)
		}
	}
	served := []string{logcmd.NoTouchView, logcmd.Version, logcmd.CheckMark}
	for _, spec := range nodeTable(t).Internal() {
		served = append(served, spec.Name)
	}
	slices.Sort(listed)
	slices.Sort(served)
	if !slices.Equal(listed, served) {
		t.Errorf("the catalogue has\n%q\nbut a node has\n%q", listed, served)
	}
}
