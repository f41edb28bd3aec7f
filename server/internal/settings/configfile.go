package settings

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// parseConfigFile parses "name value" lines. As in redis.conf, # starts a comment only at
// the beginning of a line. Double quotes allow Go escapes; single quotes are literal.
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
		if word, _, joined := strings.Cut(name, "="); joined { // omit the value, which may be a password
			return nil, invalidError{fmt.Errorf("%s:%d: %s: separate the name and value with a space, not =", path, i+1, word)}
		}
		g := Value{From: fmt.Sprintf("%s:%d: %s", path, i+1, name)}
		switch earlier, twice := found[name]; {
		case !known[name]:
			return nil, invalidError{fmt.Errorf("%s:%d: unknown setting %q; see coordd help serve", path, i+1, name)}
		case name == "config":
			return nil, g.invalid("a config file cannot include another")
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
		return "", errors.New(`missing value; write an empty value as ""`)
	case value[0] == '"':
		plain, err := strconv.Unquote(value)
		if err != nil {
			return "", errors.New("the value is not a valid double-quoted string")
		}
		return plain, nil
	case value[0] == '\'':
		if len(value) < 2 || strings.IndexByte(value[1:], '\'') != len(value)-2 {
			return "", errors.New("the value is not a valid single-quoted string")
		}
		return value[1 : len(value)-1], nil
	default:
		return value, nil
	}
}
