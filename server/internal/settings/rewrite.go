package settings

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"coordd/commands/config"
	"coordd/server/internal/textfile"
)

// Rewrite implements CONFIG REWRITE. changed is keyed by CONFIG GET name.
func (s Settings) Rewrite(changed map[string]string) error {
	path := s.Config
	if path == "" {
		return config.ErrNoFile
	}
	content, err := textfile.Read(path)
	if err != nil {
		return err
	}
	values, left := map[string]string{}, maps.Clone(changed)
	for _, row := range s.rows() {
		if value, ok := changed[row.redisName()]; ok {
			values[row.name] = fileValue(row.name, value)
			delete(left, row.redisName())
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("the config file does not support %s", strings.Join(slices.Sorted(maps.Keys(left)), ", "))
	}
	return textfile.Replace(path, rewriteLines(string(content), values))
}

// fileValue converts a CONFIG value to its config file spelling.
func fileValue(name, value string) string {
	if name != "log-level" {
		return value
	}
	return map[string]string{"debug": "debug", "verbose": "info", "notice": "info", "warning": "warn", "nothing": "error"}[value]
}

// rewriteLines replaces or appends the lines for values and keeps all others.
func rewriteLines(content string, values map[string]string) string {
	var out strings.Builder
	left := maps.Clone(values)
	for line := range strings.Lines(content) {
		name, _ := cutWord(strings.TrimSpace(line))
		if value, ok := left[name]; ok {
			delete(left, name)
			line = name + " " + quoted(value) + "\n"
		}
		out.WriteString(line)
	}
	if out.Len() > 0 && !strings.HasSuffix(out.String(), "\n") {
		out.WriteString("\n")
	}
	for _, name := range slices.Sorted(maps.Keys(left)) {
		out.WriteString(name + " " + quoted(left[name]) + "\n")
	}
	return out.String()
}

// quoted writes a value so that parseConfigFile reads the same.
func quoted(value string) string {
	plain := value != "" && strings.TrimSpace(value) == value && !strings.ContainsAny(value, "\r\n") && !strings.ContainsAny(value[:1], `"'`)
	if plain {
		return value
	}
	return strconv.Quote(value)
}
