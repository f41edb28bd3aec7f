package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/internal/resputil"
)

// functionLibrary is the source of a library and the names that it registers.
type functionLibrary struct {
	source    string
	functions []string
}

// librarySet holds libraries by name.
type librarySet map[string]functionLibrary

// collision describes a function of l that a library of another name defines, or returns "".
// Function names ignore case.
func (s librarySet) collision(name string, l functionLibrary) string {
	defined := map[string]bool{}
	for _, function := range l.functions {
		defined[strings.ToLower(function)] = true
	}
	for _, other := range slices.Sorted(maps.Keys(s)) {
		for _, function := range s[other].functions {
			if other != name && defined[strings.ToLower(function)] {
				return fmt.Sprintf("function %.100q already exists in library %.100q", function, other)
			}
		}
	}
	return ""
}

func libraryLabel(name string) string { return fmt.Sprintf("function library %.100q", name) }

// function imports a library. An identical one is no conflict: every shard of a Redis
// Cluster saves the same libraries.
func (p *filePass) function(ctx context.Context, source string, actions passActions) error {
	if err := p.listLibraries(ctx); err != nil {
		return err
	}
	engine, name := parseShebang(source)
	label := libraryLabel(name)
	if !strings.EqualFold(engine, "lua") {
		p.unsupported(fmt.Sprintf("function engine %.20q", engine), label)
		return nil
	}
	functions, refusal := p.capacity.TryLibrary(source)
	l := functionLibrary{strings.Clone(source), functions}
	existing, exists := p.libraries[name]
	collision := p.libraries.collision(name, l)
	switch {
	case exists && existing.source != source && !p.replaces(LibraryDB, name) && (refusal == "" || p.SkipExisting):
		p.conflict(label)
	case refusal != "":
		p.unsupported(label+": "+refusal, "")
	case collision != "" && p.SkipExisting:
		p.count(&p.report.Skipped)
		p.note(&p.report.Warnings, "skipped, "+collision, label)
	case collision != "":
		p.note(&p.report.Problems, collision+" (delete that library, or use --skip-existing)", label)
	default:
		if err := actions.library(ctx, []string{"FUNCTION", "LOAD", "REPLACE", source}); err != nil {
			return fmt.Errorf("%s: %w", label, err)
		}
		p.libraries[name], p.report.libraries[name] = l, l
		p.count(&p.report.Functions)
	}
	return nil
}

func (p *filePass) listLibraries(ctx context.Context) error {
	if p.libraries != nil {
		return nil
	}
	list, err := p.conn.do(ctx, "FUNCTION", "LIST", "WITHCODE")
	p.libraries, p.report.libraries = librarySet{}, librarySet{}
	for _, library := range list.Elems {
		name := resputil.Field(library, "library_name").Str
		p.libraries[name] = functionLibrary{resputil.Field(library, "library_code").Str, functionNames(library)}
	}
	return err
}

// CheckShards fails if the shards of a Redis Cluster, each of which has passed Check, have
// libraries that cannot be loaded together. The options may allow one library to win.
func CheckShards(reports []*Report, opts Options) error {
	if opts.SkipExisting {
		return nil
	}
	all := librarySet{}
	for _, report := range reports {
		for _, name := range slices.Sorted(maps.Keys(report.libraries)) {
			l := report.libraries[name]
			if other, seen := all[name]; seen && other.source != l.source && !opts.Replace {
				return fmt.Errorf("%s differs between the shards; load the same code on all of them, or use --replace", libraryLabel(name))
			}
			if collision := all.collision(name, l); collision != "" {
				return fmt.Errorf("%s: %s of another shard", libraryLabel(name), collision)
			}
			all[name] = l
		}
	}
	return nil
}

// parseShebang reads a library's first line, such as "#!lua name=mylib".
func parseShebang(source string) (engine, name string) {
	line, _, _ := strings.Cut(source, "\n")
	for i, field := range strings.Fields(line) {
		if option, value, _ := strings.Cut(strings.Trim(field, `"'`), "="); i == 0 {
			engine = strings.TrimPrefix(field, "#!")
		} else if strings.EqualFold(option, "name") {
			name = strings.Trim(value, `"'`)
		}
	}
	return engine, name
}
