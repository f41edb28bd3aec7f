// Apidiff prints the incompatible changes of the promised packages between two source trees of coordd,
// and exits with status 1 if there are any.
//
//	apidiff OLD-DIR NEW-DIR [BUILD-FLAG-FOR-OLD...]
//
// It is a separate module to keep its dependencies out of the server.
package main

import (
	"fmt"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// promised lists the packages that programs may import.
var promised = []string{"./server", "./server/servertest", "./client"}

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: apidiff OLD-DIR NEW-DIR [BUILD-FLAG-FOR-OLD...]")
		os.Exit(2)
	}
	changes, err := compare(os.Args[1], os.Args[2], os.Args[3:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if len(changes) > 0 {
		fmt.Println(strings.Join(changes, "\n"))
		os.Exit(1)
	}
}

func compare(oldDir, newDir string, oldFlags []string) (changes []string, err error) {
	before, err := load(oldDir, oldFlags...)
	if err != nil {
		return nil, err
	}
	after, err := load(newDir)
	if err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(before)) {
		for _, c := range apidiff.Changes(before[path], after[path]).Changes {
			if !c.Compatible {
				changes = append(changes, path+": "+c.Message)
			}
		}
	}
	return changes, nil
}

// load returns the promised packages in dir, by import path.
func load(dir string, flags ...string) (map[string]*types.Package, error) {
	config := &packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes, BuildFlags: append([]string{"-buildvcs=false"}, flags...)}
	all, err := packages.Load(config, promised...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	loaded := map[string]*types.Package{}
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %w", dir, p.Errors[0])
		}
		loaded[p.PkgPath] = p.Types
	}
	return loaded, nil
}
