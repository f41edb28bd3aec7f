package main

import (
	"go/types"
	"maps"
	"regexp"
	"slices"

	"golang.org/x/tools/go/types/typeutil"
)

// extensible matches the import paths of the packages whose API may grow.
var extensible = regexp.MustCompile(`^[^/]+/(server|server/servertest|client)$`)

// additions lists the packages and exported names that only after has, except in extensible packages.
func additions(before, after map[string]*types.Package) (added []string) {
	for _, path := range slices.Sorted(maps.Keys(after)) {
		if extensible.MatchString(path) {
			continue
		}
		if before[path] == nil {
			added = append(added, path+": package added; make it internal")
			continue
		}
		old := exportedNames(before[path])
		for _, name := range slices.Sorted(maps.Keys(exportedNames(after[path]))) {
			if !old[name] {
				added = append(added, path+": "+name+": added; only server, server/servertest and client may gain exported names")
			}
		}
	}
	return added
}

// exportedNames returns the exported names of p, and the exported methods and fields of its
// exported types as "Type.Name". An alias has the methods and fields of its target.
func exportedNames(p *types.Package) map[string]bool {
	names := map[string]bool{}
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		names[name] = true
		if _, ok := object.(*types.TypeName); !ok {
			continue
		}
		members := fields(object.Type(), map[*types.Struct]bool{})
		for _, method := range typeutil.IntuitiveMethodSet(object.Type(), nil) {
			members = append(members, method.Obj())
		}
		for _, member := range members {
			if member.Exported() {
				names[name+"."+member.Name()] = true
			}
		}
	}
	return names
}

// fields returns the fields of a struct or of a pointer to one, including promoted fields.
func fields(t types.Type, seen map[*types.Struct]bool) (all []types.Object) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || seen[s] {
		return nil
	}
	seen[s] = true
	for field := range s.Fields() {
		all = append(all, field)
		if field.Embedded() {
			all = append(all, fields(field.Type(), seen)...)
		}
	}
	return all
}
