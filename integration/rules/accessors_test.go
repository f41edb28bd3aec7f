package rules

import (
	"fmt"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"testing"

	"coordd/store"
)

// dataTypeCode has the handlers of Redis's data types, and all of ours that they may import besides the store.
var dataTypeCode = append([]string{"commands/internal/datatype", "commands/internal/handler"}, sharedLayers...)

// restrictedAccessors returns the methods of store.Tx that lead to a type of their own, such as Holds. They are found
// by their shape, so a new one is restricted too. Attachments is not, because leases attach to the members of any type.
func restrictedAccessors() (names []string) {
	inner := []reflect.Type{reflect.TypeFor[*store.Tx](), reflect.TypeFor[*store.Store]()}
	for method := range reflect.TypeFor[*store.Tx]().Methods() {
		if method.Type.NumOut() != 1 || method.Name == "Attachments" {
			continue
		}
		result := method.Type.Out(0)
		if result.Kind() == reflect.Struct && result.NumField() == 1 && slices.Contains(inner, result.Field(0).Type) {
			names = append(names, method.Name)
		}
	}
	return names
}

// restrictedUses returns where a file calls one of those accessors, or names the database that has their state.
func restrictedUses(f sourceFile, accessors []string) (faults []string) {
	for node := range ast.Preorder(f.tree) {
		var used ast.Expr
		switch n := node.(type) {
		case *ast.CallExpr:
			if method, ok := n.Fun.(*ast.SelectorExpr); ok && len(n.Args) == 0 && slices.Contains(accessors, method.Sel.Name) {
				used = n
			}
		case *ast.SelectorExpr:
			if types.ExprString(n) == "store.Transactions" {
				used = n
			}
		}
		if used != nil {
			faults = append(faults, fmt.Sprintf("%s:%d uses %s, which is not for data types", f.path, f.line(node), types.ExprString(used)))
		}
	}
	return faults
}

// The handler of a data type must not be able to lift a hold, stop expiry, move a slot or detach its view.
func TestForbiddenAccessorsInDataTypes(t *testing.T) {
	accessors := restrictedAccessors()
	for _, f := range sourceTree(t) {
		if f.isTest() || !withinAny(f.dir(), dataTypeCode) {
			continue
		}
		for _, fault := range restrictedUses(f, accessors) {
			t.Error(fault)
		}
	}
}

func TestForbiddenAccessorsFindsEachKind(t *testing.T) {
	for code, want := range map[string]int{
		`tx.Holds().Remove(key)`:                  1,
		`tx.On(1).KeyspaceHold().Lift()`:          1,
		`stop := tx.ExpiryStop(); stop.Begin()`:   1,
		`r.tx.Clocks().SetNow(0)`:                 1,
		`tx.Mover().Release(*tx.Slots().Owned())`: 2,
		`tx.View().Detach()`:                      1,
		`tx.Copies().Patch(key, patch)`:           1,
		`tx.On(store.Transactions).Delete("all")`: 1,
		`tx.Attachments().LeaseOf(a)`:             0,
		`tx.SetDeadline(key, tx.Now())`:           0,
	} {
		f := parseSource(t, "commands/internal/datatype/strs/a.go", []byte("package strs; func f() { "+code+" }"))
		if got := restrictedUses(f, restrictedAccessors()); len(got) != want {
			t.Errorf("%s: got %q, want %d faults", code, got, want)
		}
	}
}
