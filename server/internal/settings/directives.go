package settings

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"coordd/frontend/config"
	"coordd/store"
)

// aliases maps other names of a setting or directive to the one used here.
var aliases = map[string]string{
	"loglevel":                          "log-level",
	"slaveof":                           "replicaof",
	"commandlog-execution-slower-than":  "slowlog-log-slower-than",
	"commandlog-slow-execution-max-len": "slowlog-max-len",
}

func canonicalName(name string) string { return cmp.Or(aliases[name], name) }

// unsafeDirective is a Redis directive that coordd can neither honour nor safely ignore.
type unsafeDirective struct {
	advice   string
	harmless func(value string) bool // reports a value that asks for nothing; nil if there is none
}

const cipherAdvice = "the cipher suites are fixed; remove it, and restrict TLS with tls-protocols"

var unsafeDirectives = map[string]unsafeDirective{
	"rename-command": {"the command would stay available; deny it with an ACL rule such as -flushall", nil},
	"replicaof":      {"this node would accept writes as a separate master; use join, or coordd import --from to copy from Redis", equals("no one", "")},
	"loadmodule":     {"modules cannot be loaded; remove it if no client uses the module's commands", nil},
	"sentinel":       {"coordd does not monitor Redis servers; its nodes answer Sentinel clients themselves (see master-name and sentinel-port)", nil},

	"databases":         {"the value must be from 1 to 16, and there are always 16 databases", enoughDatabases},
	"cluster-databases": {"the value must be from 1 to 16, and there are always 16 databases", enoughDatabases},
	"rdma-port":         {"RDMA clients could not connect; use TCP", equals("0")},
	"unixsocketgroup":   {"another group would get access; put the socket in a setgid directory of that group", equals("")},

	"tls-ciphers":           {cipherAdvice, equals("")},
	"tls-ciphersuites":      {cipherAdvice, equals("")},
	"tls-key-file-pass":     {"encrypted keys cannot be read; decrypt the key with openssl pkey", equals("")},
	"tls-auth-clients-user": {"clients would act as the default user; have them send AUTH", equals("off")},
}

func equals(words ...string) func(string) bool {
	return func(value string) bool { return slices.Contains(words, strings.ToLower(value)) }
}

func enoughDatabases(value string) bool {
	n, err := strconv.Atoi(value)
	return err == nil && n >= 1 && n <= store.Databases
}

// moduleDirective matches the settings of modules. They mean nothing without loadmodule.
var moduleDirective = regexp.MustCompile(`^((search|ts|bf|cf)-|[a-z][\w-]*\.)[\w-]+$`)

// persistenceDirectives have no effect either, but users expect them to be validated.
var persistenceDirectives = []string{"appendonly", "appendfsync", "save"}

// TakesList reports whether a setting's value is several arguments, as in --save 60 1.
func TakesList(name string) bool {
	kind := config.Lookup(name).Kind
	return kind != nil && kind.Syntax == "LIST" || slices.Contains([]string{
		"bind", "ignore-warnings", "loadmodule", "oom-score-adj-values", "rdma-bind", "rename-command", "replicaof", "sentinel",
		"shutdown-on-sigint", "shutdown-on-sigterm", "user",
	}, canonicalName(name))
}

// Accumulates reports whether every occurrence of a setting counts, not only the last.
func Accumulates(name string) bool {
	return slices.Contains([]string{"client-output-buffer-limit", "include", "loadmodule", "rename-command", "user"}, name)
}

// RedisDirectives lists the names from Redis and Valkey that Describe does not.
func RedisDirectives() []string {
	return slices.Concat([]string{"include", "user"}, slices.Sorted(maps.Keys(aliases)), slices.Sorted(maps.Keys(unsafeDirectives)),
		persistenceDirectives, strings.Fields(ignoredDirectives))
}

var knownNames = sync.OnceValue(func() (names []string) {
	for _, row := range declaredRows() {
		names = append(names, row.name)
	}
	return append(names, RedisDirectives()...)
})

// checkNames returns an error for each unknown setting and unsafe directive.
func (v Values) checkNames() (problems []error) {
	names := knownNames()
	for _, name := range slices.Sorted(maps.Keys(v)) {
		g := v[name]
		switch d, unsafe := unsafeDirectives[name]; {
		case unsafe && (d.harmless == nil || !d.harmless(g.Text)):
			for _, each := range g.occurrences() {
				problems = append(problems, each.invalid("not supported: %s", d.advice))
			}
		case slices.Contains(persistenceDirectives, name):
			if _, err := config.Check(name, g.Text); err != nil {
				problems = append(problems, g.invalid("%q: %w", g.Text, err))
			}
		case !slices.Contains(names, name) && !moduleDirective.MatchString(name):
			problems = append(problems, g.invalid("unknown setting%s; see coordd help serve", suggestName(name, names)))
		}
	}
	return problems
}

// ignored lists the directives in v that have no effect.
func (v Values) ignored(rows []setting) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v)), func(name string) bool {
		return name == "user" || slices.ContainsFunc(rows, func(row setting) bool { return row.name == name })
	})
}
