package settings

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// parseConfigFile reads lines of a setting's name and its value. A line that
// begins with # is a comment, as in redis.conf: a # further on belongs to the
// value. A value in double quotes may hold the escapes of a Go string; one in
// single quotes is taken as it stands. path is what errors call the file.
func parseConfigFile(rows []setting, path, content string) (Values, error) {
	known := map[string]bool{}
	for _, row := range rows {
		known[row.name] = true
	}
	found := Values{}
	for i, line := range strings.Split(content, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, rest := cutWord(line)
		if word, _, joined := strings.Cut(name, "="); joined { // the value, maybe a password, is not to be shown
			return nil, invalidError{fmt.Errorf("%s:%d: %s: a blank belongs before the value, and no =", path, i+1, word)}
		}
		g := Value{From: fmt.Sprintf("%s:%d: %s", path, i+1, name)}
		switch earlier, twice := found[name]; {
		case !known[name]:
			return nil, invalidError{fmt.Errorf("%s:%d: unknown setting %q; see coordd help serve", path, i+1, name)}
		case name == "config":
			return nil, g.invalid("a config file cannot name another one")
		case twice:
			return nil, g.invalid("set twice: first at %s", earlier.From)
		}
		value, err := unquote(rest)
		if err != nil {
			return nil, g.invalid("%w", err)
		}
		g.Text, g.unquoted = value, value == rest
		found[name] = g
	}
	return found, nil
}

// cutWord splits a trimmed line at its first blanks.
func cutWord(line string) (word, rest string) {
	end := strings.IndexAny(line, " \t")
	if end < 0 {
		return line, ""
	}
	return line[:end], strings.TrimLeft(line[end:], " \t")
}

// unquote reads a value. Its errors do not show it: it may be a password.
func unquote(value string) (string, error) {
	switch {
	case value == "":
		return "", errors.New(`has no value; an empty one is written ""`)
	case value[0] == '"':
		plain, err := strconv.Unquote(value)
		if err != nil {
			return "", errors.New("the value is not one text in double quotes")
		}
		return plain, nil
	case value[0] == '\'':
		if len(value) < 2 || strings.IndexByte(value[1:], '\'') != len(value)-2 {
			return "", errors.New("the value is not one text in single quotes")
		}
		return value[1 : len(value)-1], nil
	default:
		return value, nil
	}
}
