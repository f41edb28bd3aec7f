package rules

import (
	"go/ast"
	"maps"
	"slices"
	"strings"
	"testing"

	"coordd/commands/machine"
)

// effectNames returns the results of a file's EffectName methods.
func effectNames(f sourceFile) (names []string) {
	for _, decl := range f.tree.Decls {
		method, ok := decl.(*ast.FuncDecl)
		if !ok || method.Name.Name != "EffectName" {
			continue
		}
		for node := range ast.Preorder(method.Body) {
			if literal, ok := node.(*ast.BasicLit); ok {
				names = append(names, strings.Trim(literal.Value, `"`))
			}
		}
	}
	return names
}

// A node without a replica stops receiving a group's effects at the first one that it cannot decode.
func TestForbiddenEffectsWithoutDecoder(t *testing.T) {
	var declared []string
	for _, f := range sourceTree(t) {
		if !f.isTest() {
			declared = append(declared, effectNames(f)...)
		}
	}
	slices.Sort(declared)
	if decoded := slices.Sorted(maps.Keys(machine.EffectDecoders())); !slices.Equal(declared, decoded) {
		t.Errorf("the effects are\n%q\nbut machine.EffectDecoders has\n%q", declared, decoded)
	}
}
