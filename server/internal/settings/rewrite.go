package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"coordd/frontend/config"
	"coordd/internal/textfile"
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
			values[row.name] = value
			delete(left, row.redisName())
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("the config file does not support %s", strings.Join(slices.Sorted(maps.Keys(left)), ", "))
	}
	return textfile.Replace(path, rewriteLines(string(content), values))
}

// rewriteLines sets values, which are spelled as in CONFIG GET, and keeps all other lines.
// A setting stays on its last line unless a later include could override it.
func rewriteLines(content string, values map[string]string) string {
	ending := "\n"
	if strings.Contains(content, "\r\n") {
		ending = "\r\n"
	}
	format := func(name, value string) string {
		return name + " " + quoted(cmp.Or(redisWords[name][value], value)) + ending
	}
	lines, left := configLine.FindAllString(content, -1), maps.Clone(values)
	spelling, includeFollows := map[string]string{}, false
	for i, line := range slices.Backward(lines) {
		written, _ := cutName(line)
		name := canonicalName(written)
		includeFollows = includeFollows || name == "include"
		if _, changed := values[name]; !changed {
			continue
		}
		lines[i], spelling[name] = "", written
		if value, ok := left[name]; ok && !includeFollows {
			lines[i] = format(written, value)
			delete(left, name)
		}
	}
	out := strings.Join(lines, "")
	if out != "" && !strings.HasSuffix(out, "\n") {
		out += ending
	}
	for _, name := range slices.Sorted(maps.Keys(left)) {
		out += format(cmp.Or(spelling[name], name), left[name])
	}
	return out
}

// quoted writes a value so that parseValue reads the same.
func quoted(value string) string {
	plain := value != "" && strings.TrimSpace(value) == value && !strings.ContainsAny(value, " \t\r\n\"'")
	if plain {
		return value
	}
	return strconv.Quote(value)
}
