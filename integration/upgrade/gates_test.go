package upgrade

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/integration/internal/build"
)

// gateVariable selects the gate that is removed, in a binary that was built with gatePatch.
const gateVariable = "REMOVED_GATE"

// A gate is a use of a constant such as features.V7, at which behaviour changes.
type gate struct {
	file       string // relative to the module root
	line       int
	start, end int // the offsets of the constant
	version    int // the first with the new behaviour
}

// String is also the value of gateVariable. A line may have several gates.
func (g gate) String() string { return fmt.Sprintf("%s:%d#%d", g.file, g.line, g.start) }

// gatesIn returns the gates in the source of a file.
func gatesIn(t *testing.T, file, source string) (gates []gate) {
	t.Helper()
	fset := token.NewFileSet()
	tree, err := parser.ParseFile(fset, file, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.PreorderStack(tree, nil, func(node ast.Node, stack []ast.Node) bool {
		version := versionNamedBy(node)
		if version == 0 {
			return true
		}
		if endsAt(stack[len(stack)-1], node) {
			version++
		}
		start, end := fset.Position(node.Pos()), fset.Position(node.End())
		gates = append(gates, gate{file, start.Line, start.Offset, end.Offset, version})
		return false
	})
	return gates
}

// versionNamedBy returns 7 for features.V7, and 0 for other nodes.
func versionNamedBy(node ast.Node) int {
	selector, ok := node.(*ast.SelectorExpr)
	if !ok || types.ExprString(selector.X) != "features" {
		return 0
	}
	version, _ := strconv.Atoi(strings.TrimPrefix(selector.Sel.Name, "V"))
	return version
}

// endsAt reports whether an expression tells the version of a constant from the next, as "v > features.V6" does.
func endsAt(parent, constant ast.Node) bool {
	comparison, ok := parent.(*ast.BinaryExpr)
	if !ok {
		return false
	}
	switch comparison.Op {
	case token.EQL, token.NEQ:
		return true
	case token.GTR, token.LEQ:
		return comparison.Y == constant
	case token.LSS, token.GEQ:
		return comparison.X == constant
	}
	return false
}

// gatePatch finds the gates of a version or a later one in some packages. In a build with the patch, the gate that
// gateVariable names opens one version early. So that version runs as if the gate were removed.
func gatePatch(t *testing.T, root string, packages []sourcePackage, since int) (all []gate, patch build.Patch) {
	patch.Files = map[string]string{}
	for _, pkg := range packages {
		for _, name := range pkg.GoFiles {
			file := path.Join(pkg.dir(), name)
			content, err := os.ReadFile(filepath.Join(root, file))
			if err != nil {
				t.Fatal(err)
			}
			source := string(content)
			gates := slices.DeleteFunc(gatesIn(t, file, source), func(g gate) bool { return g.version < since })
			if len(gates) == 0 {
				continue
			}
			for _, g := range slices.Backward(gates) {
				source = source[:g.start] + fmt.Sprintf("gateAt(%q, %s)", g, source[g.start:g.end]) + source[g.end:]
			}
			patch.Files[file] = source
			patch.Files[path.Join(pkg.dir(), "gate_at.go")] = fmt.Sprintf(gateAtSource, pkg.Name, gateVariable)
			all = append(all, gates...)
		}
	}
	return all, patch
}

const gateAtSource = `package %s

import "os"

var removedGate = os.Getenv(%q)

func gateAt(gate string, version int) int {
	if gate == removedGate {
		return version - 1
	}
	return version
}
`

func TestGatesIn(t *testing.T) {
	for source, want := range map[string][]int{
		"var b = v >= features.V7 && w < features.V8":               {7, 8},
		"var b = v > features.V6 || v <= features.V6":               {7, 7},
		"var b = v == features.V6 || features.V6 != v":              {7, 7},
		"var b = features.V7 <= v && features.V7 > w":               {7, 7},
		"var b = features.V6 < v && features.V6 >= w":               {7, 7},
		"var row = Spec{SinceFeature: features.V7}":                 {7},
		"func since() int { return features.V7 }":                   {7},
		"var ok = machine.V9 && v == features.Latest":               nil,
		"var v = tx.FeatureVersion() // features.V7\nvar n = Seven": nil,
	} {
		var got []int
		for _, g := range gatesIn(t, "a.go", "package a; "+source) {
			got = append(got, g.version)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got gates of the versions %v, want %v", source, got, want)
		}
	}
}
