package migrate

import (
	"context"
	"fmt"
	"strings"

	"coordd/internal/resputil"
)

// function imports a library. An identical one is no conflict: every shard of a Redis
// Cluster saves the same libraries.
func (p *filePass) function(ctx context.Context, source string, actions passActions) error {
	if err := p.listLibraries(ctx); err != nil {
		return err
	}
	engine, name := parseShebang(source)
	label := fmt.Sprintf("function library %.100q", name)
	switch existing, exists := p.libraries[name]; {
	case !strings.EqualFold(engine, "lua"):
		p.unsupported(fmt.Sprintf("function engine %.20q", engine), label)
	case exists && existing != source && !p.replaces(LibraryDB, name):
		p.conflict(label)
	default:
		if err := actions.library(ctx, []string{"FUNCTION", "LOAD", "REPLACE", source}); err != nil {
			return fmt.Errorf("%s: %w", label, err)
		}
		p.count(&p.report.Functions)
	}
	return nil
}

func (p *filePass) listLibraries(ctx context.Context) error {
	if p.libraries != nil {
		return nil
	}
	list, err := p.conn.do(ctx, "FUNCTION", "LIST", "WITHCODE")
	p.libraries = map[string]string{}
	for _, library := range list.Elems {
		code := resputil.Field(library, "library_code").Str
		_, name := parseShebang(code)
		p.libraries[name] = code
	}
	return err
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
