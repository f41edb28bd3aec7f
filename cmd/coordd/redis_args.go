package main

import (
	"os"
	"strings"

	"github.com/spf13/pflag"

	"coordd/resp"
	"coordd/server/standalone"
)

// stdinArg reads settings from standard input.
const stdinArg = "-"

// isConfigPath tells a config file argument from a command, misspelled or not.
func isConfigPath(arg string) bool {
	if strings.ContainsAny(arg, "./") {
		return true
	}
	if info, err := os.Stat(arg); err != nil || info.IsDir() { // #nosec G703 -- the operator's own path
		return false
	}
	cmd, _, _ := rootCommand(nil, nil).Find([]string{arg})
	return !cmd.HasParent()
}

// joinRedisArgs rewrites the flag syntax of redis-server as --name=value: names in any case,
// values of several arguments (--save 60 1), and a name and value in one argument. The
// values of a flag that accumulates are joined with newlines.
func joinRedisArgs(flags *pflag.FlagSet, args []string) (out []string) {
	accumulated := map[string]string{}
	for len(args) > 0 && args[0] != "--" {
		arg := args[0]
		args = args[1:]
		name, rest := cutFlag(arg)
		if flags.Lookup(name) == nil || name == "help" {
			out = append(out, arg)
			continue
		}
		var words []string
		if rest != "" {
			words = []string{rest[1:]}
			if split, err := resp.SplitArgs(rest); rest[0] == ' ' && err == nil {
				words = split
			}
		}
		switch {
		case standalone.TakesList(name) && !strings.HasPrefix(rest, "="):
			for len(args) > 0 && !endsList(flags, name, args[0]) {
				words, args = append(words, args[0]), args[1:]
			}
		case len(words) == 0 && len(args) > 0:
			words, args = args[:1], args[1:]
		}
		if len(words) == 0 && name != "save" && name != "sentinel" {
			return append(out, "--"+name) // pflag reports the missing value
		}
		value := joinWords(name, words)
		if standalone.Accumulates(name) {
			value = accumulated[name] + value
			accumulated[name] = value + "\n"
		}
		out = append(out, "--"+name+"="+value)
	}
	return append(out, args...)
}

// cutFlag returns the lower-case name of a flag, and the rest of arg from its = or space.
func cutFlag(arg string) (name, rest string) {
	name, isFlag := strings.CutPrefix(arg, "-")
	if !isFlag {
		return "", ""
	}
	if end := strings.IndexAny(name, "= "); end >= 0 {
		name, rest = name[:end], name[end:]
	}
	return strings.ToLower(strings.TrimPrefix(name, "-")), rest
}

// endsList tells the next flag from a value with a dash, such as -::1 or the ACL rule -config.
func endsList(flags *pflag.FlagSet, list, arg string) bool {
	name, _ := cutFlag(arg)
	isFlag := name == "h" || name == "help" || flags.Lookup(name) != nil
	return strings.HasPrefix(arg, "--") || arg == stdinArg || isFlag && list != "user"
}

// joinWords makes one value of a flag's arguments. ACL rules are quoted, as a password may
// contain anything.
func joinWords(name string, words []string) string {
	if name == "save" && len(words) == 1 {
		return strings.Trim(words[0], `"'`) // Compose and Helm lists pass "" without a shell
	}
	if name != "user" || len(words) == 1 {
		return strings.Join(words, " ")
	}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = `"` + escape.Replace(word) + `"`
	}
	return strings.Join(quoted, " ")
}
