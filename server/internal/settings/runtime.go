package settings

import (
	"fmt"
	"strconv"
	"strings"

	"coordd/frontend/config"
)

// defaultInDoc starts the last sentence of a help text that describes the default itself.
const defaultInDoc = " Default: "

// scopeHelp says what CONFIG SET does with a setting.
var scopeHelp = map[config.Scope]string{
	config.Local:      " CONFIG SET changes it on one node only.",
	config.Replicated: " CONFIG SET overrides it cluster-wide.",
	config.Logged:     " The leader's value applies until CONFIG SET gives the cluster another.",
}

func (row setting) help() string {
	doc, _, _ := strings.Cut(row.doc, defaultInDoc)
	return doc + scopeHelp[config.Lookup(row.redisName()).Scope] + row.doc[len(doc):]
}

// runtimeRows returns the rows of the settings that package config declares under a topic.
func (s *Settings) runtimeRows(topic config.Topic) (rows []setting) {
	for _, d := range topic.Settings() {
		f := text(new(string))
		if topic != config.TLS && topic != config.Other { // these have Redis's syntax and errors at startup too
			f = startupSyntax(d.Kind)
		}
		rows = append(rows, setting{d.Name, "", d.Kind.Syntax, shownDefault(d), s.runtimeField(d.Name, f), d.Doc})
	}
	return rows
}

// startupSyntax parses a kind like the startup settings. Unlike CONFIG SET, they accept 010
// and reject an empty size.
func startupSyntax(k *config.Kind) field {
	switch {
	case k.Words != nil:
		return oneOf(new(string), k.Words...)
	case k.Syntax == "SIZE":
		return size(new(int64), k.Min)
	case k.Syntax == "SECONDS" && k.Min == 0:
		return seconds(int(k.Max))
	case k.Max != 0:
		return integer(new(int), int(k.Min), int(k.Max))
	}
	return text(new(string))
}

func shownDefault(d config.Setting) string {
	switch n, _ := strconv.Atoi(d.Default); {
	case strings.Contains(d.Doc, defaultInDoc):
		return ""
	case d.Kind.Syntax != "SIZE" || n == 0 || n%(1<<20) != 0:
		return d.Default
	case n%(1<<30) == 0:
		return fmt.Sprint(n>>30, "gb")
	default:
		return fmt.Sprint(n>>20, "mb")
	}
}

// runtimeField stores a value in s.Runtime if both syntax and package config accept it.
func (s *Settings) runtimeField(name string, syntax field) field {
	return field{
		set: func(text string) error {
			if err := syntax.set(text); err != nil {
				return err
			}
			all := syntax.show()
			if earlier, ok := s.Runtime[name]; ok && Accumulates(name) {
				all = earlier + " " + all
			}
			value, err := config.Check(name, all)
			if err != nil {
				return fmt.Errorf("%q: %w", text, err)
			}
			if s.Runtime == nil {
				s.Runtime = map[string]string{}
			}
			s.Runtime[name] = value
			return nil
		},
		show: func() string { return s.Runtime[name] },
	}
}

// replicatedAmong returns Settings.Replicated for the values that were given.
func (s *Settings) replicatedAmong(given Values) map[string]string {
	replicated := map[string]string{}
	for name, value := range s.Runtime {
		if _, isGiven := given[name]; isGiven && config.Lookup(name).Scope.Shared() {
			replicated[name] = value
		}
	}
	return replicated
}
