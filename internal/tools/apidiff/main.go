// Apidiff prints the incompatible changes between two source trees of a Go module,
// and exits with status 1 if there are any.
//
//	apidiff [-no-new-packages] OLD-DIR NEW-DIR [BUILD-FLAG-FOR-OLD...]
//
// With -no-new-packages it also reports new importable packages.
//
// Unlike golang.org/x/exp/cmd/apidiff, it follows a type that moved to another package
// and left an alias. It is a separate module to keep its dependencies out of the server.
package main

import (
	"flag"
	"fmt"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	noNewPackages := flag.Bool("no-new-packages", false, "report new importable packages")
	flag.Parse()
	if flag.NArg() < 2 {
		fmt.Fprintln(os.Stderr, "usage: apidiff [-no-new-packages] OLD-DIR NEW-DIR [BUILD-FLAG-FOR-OLD...]")
		os.Exit(2)
	}
	changes, err := compare(flag.Arg(0), flag.Arg(1), flag.Args()[2:], *noNewPackages)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if len(changes) > 0 {
		fmt.Println(strings.Join(changes, "\n"))
		os.Exit(1)
	}
}

func compare(oldDir, newDir string, oldFlags []string, noNewPackages bool) ([]string, error) {
	before, err := load(oldDir, oldFlags...)
	if err != nil {
		return nil, err
	}
	after, err := load(newDir)
	if err != nil {
		return nil, err
	}
	var added []string
	if noNewPackages {
		added = newPackages(before, after)
	}
	return append(added, incompatibleChanges(before, after)...), nil
}

// newPackages reports the packages that only after has.
func newPackages(before, after map[string]*types.Package) (added []string) {
	for _, path := range slices.Sorted(maps.Keys(after)) {
		if before[path] == nil {
			added = append(added, path+": package added; make it internal")
		}
	}
	return added
}

// incompatibleChanges renames the types that have moved, in both arguments.
func incompatibleChanges(before, after map[string]*types.Package) []string {
	var changes, kept []string
	for _, path := range slices.Sorted(maps.Keys(before)) {
		if after[path] == nil {
			changes = append(changes, path+": package removed")
			continue
		}
		followMoves(before[path])
		undoMoves(before[path], after[path])
		kept = append(kept, path)
	}
	for _, path := range kept {
		for _, c := range apidiff.Changes(before[path], after[path]).Changes {
			if !c.Compatible {
				changes = append(changes, path+": "+c.Message)
			}
		}
	}
	return changes
}

// notAPI matches the import paths that no compatibility promise covers.
var notAPI = regexp.MustCompile(`/internal(/|$)|^[^/]+/(integration|bench|examples)(/|$)`)

// load returns the API packages in dir, by import path. It compiles only those.
func load(dir string, flags ...string) (map[string]*types.Package, error) {
	config := &packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedFiles, BuildFlags: append([]string{"-buildvcs=false"}, flags...)}
	all, err := packages.Load(config, "./...")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	var paths []string
	for _, p := range all {
		if p.Name != "main" && len(p.GoFiles) > 0 && !notAPI.MatchString(p.PkgPath) {
			paths = append(paths, p.PkgPath)
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("%s: no importable packages", dir)
	}
	config.Mode |= packages.NeedTypes
	if all, err = packages.Load(config, paths...); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	public := map[string]*types.Package{}
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %w", dir, p.Errors[0])
		}
		public[p.PkgPath] = p.Types
	}
	return public, nil
}

// movedInternals replaces the old paths of internal packages whose types occur in released API.
// Other modules could not name those types, so the moves need no aliases.
var movedInternals = strings.NewReplacer(
	"coordd/internal/crossgroup", "coordd/commands/crossgroup",
	"coordd/internal/state/", "coordd/internal/machine/state/",
)

// followMoves gives the types that p imports from movedInternals their new package.
func followMoves(p *types.Package) {
	for _, old := range p.Imports() {
		path := movedInternals.Replace(old.Path())
		if path == old.Path() {
			continue
		}
		for _, name := range old.Scope().Names() {
			if t, ok := old.Scope().Lookup(name).(*types.TypeName); ok {
				*t = *types.NewTypeName(t.Pos(), types.NewPackage(path, old.Name()), name, t.Type())
			}
		}
	}
}

// undoMoves gives each type that was replaced by an alias its old package and name.
// apidiff identifies types of other packages by name alone: it would report every use
// of a moved type, and would not compare its fields and methods.
func undoMoves(before, after *types.Package) {
	for _, name := range before.Scope().Names() {
		defined, _ := before.Scope().Lookup(name).(*types.TypeName)
		alias, _ := after.Scope().Lookup(name).(*types.TypeName)
		if defined == nil || alias == nil || defined.IsAlias() || !alias.IsAlias() {
			continue
		}
		if target, ok := types.Unalias(alias.Type()).(*types.Named); ok && target.Obj().Pkg() != nil {
			*target.Obj() = *types.NewTypeName(alias.Pos(), after, name, target.Origin())
		}
	}
}
