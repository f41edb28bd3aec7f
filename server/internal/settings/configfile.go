package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"coordd/internal/textfile"
	"coordd/resp"
)

// maxProblems bounds the error message for a file that is not a config file at all.
const maxProblems = 100

// configLine matches one line with its ending: LF, CRLF or CR.
var configLine = regexp.MustCompile(`[^\r\n]*(\r*\n|\r)|[^\r\n]+`)

// configReader reads files in redis.conf syntax. It goes on after an error, so that one
// start reports them all.
type configReader struct {
	names    []string // of all settings and directives
	values   Values
	problems []error
	reading  []fs.FileInfo // the chain of includes
}

func newConfigReader() *configReader { return &configReader{names: knownNames(), values: Values{}} }

// readFile reads the file at path, which origin names.
func (r *configReader) readFile(path string, origin Value) {
	content, err := textfile.Read(path)
	var info fs.FileInfo
	if err == nil {
		info, err = os.Stat(path)
	}
	switch {
	case err != nil:
		r.problems = append(r.problems, origin.wrap(err))
	case slices.ContainsFunc(r.reading, func(open fs.FileInfo) bool { return os.SameFile(open, info) }):
		r.problems = append(r.problems, origin.invalid("include cycle: %s is already being read", path))
	default:
		r.reading = append(r.reading, info)
		r.readText(path, string(content))
		r.reading = r.reading[:len(r.reading)-1]
	}
}

// readText reads "name value" lines. # starts a comment only at the beginning of a line.
func (r *configReader) readText(path, content string) {
	for i, line := range configLine.FindAllString(content, -1) {
		if len(r.problems) >= maxProblems {
			return
		}
		if name, rest := cutName(line); name != "" && name[0] != '#' {
			if err := r.readDirective(path, i+1, name, rest); err != nil {
				r.problems = append(r.problems, err)
			}
		}
	}
}

func (r *configReader) readDirective(path string, line int, name, rest string) (err error) {
	at := fmt.Sprintf("%s:%d", path, line)
	if word, _, joined := strings.Cut(name, "="); joined { // omit the value, which may be a password
		return Invalidf("%s: %s: separate the name and value with a space, not =", at, word)
	}
	g := Value{From: at + ": " + name}
	switch {
	case !slices.Contains(r.names, name) && !moduleDirective.MatchString(name):
		return Invalidf("%s: unknown setting %.60q%s; see coordd help serve", at, name, suggestName(name, r.names))
	case name == "config":
		return g.invalid("use include to read another file")
	}
	if g.Text, err = parseValue(name, rest); err != nil {
		return g.invalid("%w", err)
	}
	g.unquoted = g.Text == rest
	if name == "include" {
		r.include(g, filepath.Dir(path))
	} else {
		r.values.add(name, g)
	}
	return nil
}

// include reads a file, or the matches of a glob in sorted order. A relative path is
// tried in the working directory and then in dir.
func (r *configReader) include(pattern Value, dir string) {
	paths, err := filepath.Glob(pattern.Text)
	if err != nil {
		r.problems = append(r.problems, pattern.invalid("%w", err))
		return
	}
	if len(paths) == 0 && !filepath.IsAbs(pattern.Text) {
		literal := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(dir)
		paths, _ = filepath.Glob(filepath.Join(literal, pattern.Text)) // the syntax was checked above
	}
	if len(paths) == 0 && !strings.ContainsAny(pattern.Text, "*?[") {
		paths = []string{pattern.Text} // to report that it is missing
	}
	hidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	for _, path := range paths {
		if !hidden(path) || hidden(pattern.Text) { // as in a shell; a mounted ConfigMap has hidden directories
			r.readFile(path, pattern)
		}
	}
}

// cutName splits a line into its first word, in lower case and without quotes, and the rest.
func cutName(line string) (name, rest string) {
	name = strings.TrimSpace(strings.TrimPrefix(line, "\uFEFF")) // concatenated files have inner byte order marks
	if end := strings.IndexAny(name, " \t"); end >= 0 {
		name, rest = name[:end], strings.TrimLeft(name[end:], " \t")
	}
	if plain, ok := unquote(name); ok && plain != "" {
		name = plain
	}
	return strings.ToLower(name), rest
}

// parseValue reads the rest of a line. Its errors do not show it: it may be a password.
func parseValue(name, rest string) (string, error) {
	switch {
	case name == "user": // split by completeUsers
		return rest, nil
	case rest == "" && name != "save":
		return "", errors.New(`missing value; write an empty value as ""`)
	}
	if plain, ok := unquote(rest); ok {
		return plain, nil
	}
	words, err := resp.SplitArgs(rest)
	switch {
	case TakesList(name) && err == nil:
		return strings.Join(words, " "), nil
	case TakesList(name):
		return "", errors.New("unbalanced quotes")
	case rest[0] != '"' && rest[0] != '\'':
		return rest, nil
	case len(words) == 1:
		return words[0], nil
	case rest[0] == '"':
		return "", errors.New("the value is not a valid double-quoted string")
	}
	return "", errors.New("the value is not a valid single-quoted string")
}

// unquote reads a Go string, or a literal in single quotes. These forms take precedence
// over Redis's quoting, from which they differ in escapes such as \u00e9, because existing
// coordd files use them.
func unquote(text string) (string, bool) {
	switch {
	case len(text) < 2:
	case text[0] == '"':
		plain, err := strconv.Unquote(text)
		return plain, err == nil
	case text[0] == '\'' && strings.IndexByte(text[1:], '\'') == len(text)-2:
		return text[1 : len(text)-1], true
	}
	return "", false
}
