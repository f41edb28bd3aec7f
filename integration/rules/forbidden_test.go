package rules

import (
	"fmt"
	"go/ast"
	"go/token"
	"strings"
	"testing"
)

// judgeCode finds what no file may have: init functions, and leaving the process from anywhere but a program.
func judgeCode(f sourceFile) []string {
	var faults []string
	fault := func(n ast.Node, format string, args ...any) {
		faults = append(faults, fmt.Sprintf("%s:%d: ", f.path, f.line(n))+fmt.Sprintf(format, args...))
	}
	ast.Inspect(f.tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			// Package stdlog registers nothing: it undoes the init of a dependency.
			if n.Recv == nil && n.Name.Name == "init" && f.path != "server/internal/stdlog/stdlog.go" {
				fault(n, "init(): registration is done in main, by hand")
			}
		case *ast.SelectorExpr:
			pkg, ok := n.X.(*ast.Ident)
			if !ok {
				break
			}
			name := pkg.Name + "." + n.Sel.Name
			if !f.isProgram() && !f.isTest() && (name == "os.Exit" || strings.HasPrefix(name, "log.Fatal")) {
				fault(n, "%s: only a program may end the process", name)
			}
		}
		return true
	})
	return faults
}

// packageVars collects the names of a package's variables over all its files.
func packageVars(files []sourceFile) map[string]map[string]bool {
	vars := map[string]map[string]bool{}
	for _, f := range files {
		if f.isTest() {
			continue
		}
		if vars[f.dir()] == nil {
			vars[f.dir()] = map[string]bool{}
		}
		for _, decl := range f.tree.Decls {
			if gen, ok := decl.(*ast.GenDecl); ok && gen.Tok == token.VAR {
				for _, spec := range gen.Specs {
					for _, name := range spec.(*ast.ValueSpec).Names {
						vars[f.dir()][name.Name] = name.Name != "_"
					}
				}
			}
		}
	}
	return vars
}

// judgeState finds assignments to package variables inside functions. A name
// that a function declares for itself hides the package's (shallowly judged:
// one such declaration anywhere in the function is enough).
func judgeState(f sourceFile, vars map[string]bool) []string {
	var faults []string
	for _, decl := range f.tree.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Body == nil {
			continue
		}
		own := declaredIn(fn)
		check := func(target ast.Expr) {
			if name := rootName(target); name != "" && vars[name] && !own[name] {
				faults = append(faults, fmt.Sprintf("%s:%d: changes package variable %s", f.path, f.line(target), name))
			}
		}
		ast.Inspect(fn.Body, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				for _, target := range n.Lhs {
					check(target)
				}
			case *ast.IncDecStmt:
				check(n.X)
			case *ast.CallExpr:
				if called, ok := n.Fun.(*ast.Ident); ok && (called.Name == "delete" || called.Name == "clear") {
					check(n.Args[0])
				}
			}
			return true
		})
	}
	return faults
}

// rootName gives the variable that an assignment reaches: x of x.f[i].g.
func rootName(e ast.Expr) string {
	for {
		switch at := e.(type) {
		case *ast.Ident:
			return at.Name
		case *ast.SelectorExpr:
			e = at.X
		case *ast.IndexExpr:
			e = at.X
		case *ast.StarExpr:
			e = at.X
		case *ast.ParenExpr:
			e = at.X
		default:
			return ""
		}
	}
}

// declaredIn collects every name that a function declares: parameters,
// results, receiver, and variables.
func declaredIn(fn *ast.FuncDecl) map[string]bool {
	names := map[string]bool{}
	ast.Inspect(fn, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			for _, name := range n.Names {
				names[name.Name] = true
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names[name.Name] = true
			}
		case *ast.AssignStmt:
			if n.Tok == token.DEFINE {
				for _, target := range n.Lhs {
					names[rootName(target)] = true
				}
			}
		case *ast.RangeStmt:
			if n.Tok == token.DEFINE {
				names[rootName(n.Key)] = true
				names[rootName(n.Value)] = true
			}
		}
		return true
	})
	return names
}

// The house's forbidden words appear nowhere.
func TestForbidden(t *testing.T) {
	files := sourceTree(t)
	vars := packageVars(files)
	for _, f := range files {
		faults := judgeCode(f)
		if !f.isTest() {
			faults = append(faults, judgeState(f, vars[f.dir()])...)
		}
		for _, fault := range faults {
			t.Error(fault)
		}
	}
}

// Each forbidden thing, once, must be found, and its lawful neighbour must not.
func TestForbiddenLawBites(t *testing.T) {
	for _, c := range []struct {
		path, code string
		faults     int
	}{
		{"ring/a.go", "package ring; func init() {}", 1},
		{"ring/a.go", "package ring; type x int; func (x) init() {}", 0},
		{"ring/a.go", `package ring; import "os"; func f() { os.Exit(1) }`, 1},
		{"cmd/coordd/a.go", `package main; import "os"; func f() { os.Exit(1) }`, 0},
		{"resp/a.go", `package resp; import "log"; func f() { log.Fatalf("x") }`, 1},
		{"ring/a.go", "package ring; var n int; func f() { n++ }", 1},
		{"ring/a.go", "package ring; var m = map[int]int{}; func f() { m[1] = 2; delete(m, 1) }", 2},
		{"ring/a.go", "package ring; var n int; func f() { n := 1; n++; _ = n }", 0},
		{"ring/a.go", "package ring; var n int; func f(n []int) { n[0] = 1 }", 0},
	} {
		f := parseSource(t, c.path, []byte(c.code))
		faults := append(judgeCode(f), judgeState(f, packageVars([]sourceFile{f})[f.dir()])...)
		if len(faults) != c.faults {
			t.Errorf("%s: %s\nwant %d faults, got %q", c.path, c.code, c.faults, faults)
		}
	}
}
