package acl

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
)

// UnknownName is the problem of a rule that names an unknown command or category.
const UnknownName = "Unknown command or category name in ACL"

// The other problems of rules. All are in Redis's wording.
const (
	syntaxError          = "Syntax error"
	keyAfterAll          = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
	channelAfterAll      = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
	noSuchPassword       = "The password you are trying to remove from the user does not exist"
	invalidHash          = "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	firstArgOfSubcommand = "Allowing first-arg of a subcommand is not supported"
)

// apply changes the selector by one rule. An invalid rule changes nothing, and returns its problem.
func (s *selector) apply(index *CommandIndex, rule string) (problem string) {
	switch strings.ToLower(rule) {
	case "allkeys", "~*":
		s.allKeys, s.keys = true, nil
	case "resetkeys":
		s.allKeys, s.keys = false, nil
	case "allchannels", "&*":
		s.allChannels, s.channels = true, nil
	case "resetchannels":
		s.allChannels, s.channels = false, nil
	case "allcommands", "+@all":
		s.setAllCommands(true)
	case "nocommands", "-@all":
		s.setAllCommands(false)
	default:
		return s.applyNamed(index, rule)
	}
	return ""
}

// applyNamed applies a rule that names a pattern, a category or a command.
func (s *selector) applyNamed(index *CommandIndex, rule string) (problem string) {
	rest := rule[min(1, len(rule)):]
	switch {
	case strings.HasPrefix(rule, "~"):
		return s.addKeys(rest, readAndWrite)
	case strings.HasPrefix(rule, "%"):
		return s.addKeysWithAccess(rest)
	case strings.HasPrefix(rule, "&"):
		return s.addChannel(rest)
	case strings.HasPrefix(rule, "+@"), strings.HasPrefix(rule, "-@"):
		category := strings.ToLower(rest)
		if !slices.Contains(commands.ACLCategories, category[1:]) {
			return UnknownName
		}
		s.setRows(index.byCategory()[category[1:]], rule[0] == '+')
		s.recordRule(category, rule[0] == '+')
		return ""
	case strings.HasPrefix(rule, "+") || strings.HasPrefix(rule, "-"):
		if isUnsupported(rest) {
			s.recordRule(strings.ToLower(rest), rule[0] == '+')
			return ""
		}
		return s.applyCommand(index, rule)
	}
	return syntaxError
}

// applyCommand applies a rule that names a supported command.
func (s *selector) applyCommand(index *CommandIndex, rule string) (problem string) {
	rest := rule[1:]
	if rule[0] == '+' && strings.Contains(rest, "|") {
		return s.allowSubcommand(index, rest)
	}
	row := index.row(rest)
	if row == nil {
		return UnknownName
	}
	s.setRows(index.family(row.Name), rule[0] == '+')
	s.recordRule(row.Name, rule[0] == '+')
	return ""
}

// allowSubcommand allows a subcommand, or a command with a first argument.
func (s *selector) allowSubcommand(index *CommandIndex, text string) (problem string) {
	at := strings.LastIndexByte(text, '|')
	row := index.row(text[:at])
	part := text[at+1:]
	switch {
	case row == nil:
		return UnknownName
	case strings.Contains(row.Name, "|"):
		return firstArgOfSubcommand
	case part == "" || HasBlank(part):
		return syntaxError
	}
	if len(index.table.Subs(row.Name)) == 0 {
		if !s.allowsFirstArg(row.Name, part) {
			s.firstArgs[row.Name] = append(slices.Clone(s.firstArgs[row.Name]), strings.ToLower(part))
		}
		s.recordRule(row.Name+"|"+strings.ToLower(part), true)
		return ""
	}
	sub := index.row(text)
	if sub == nil {
		return UnknownName
	}
	s.setRows([]string{sub.Name}, true)
	s.recordRule(sub.Name, true)
	return ""
}

// addKeysWithAccess applies a rule such as %R~pattern, given without the %.
func (s *selector) addKeysWithAccess(text string) (problem string) {
	if s.allKeys {
		return keyAfterAll
	}
	letters, pattern, _ := strings.Cut(text, "~")
	access := core.Access(0)
	for _, letter := range strings.ToUpper(letters) {
		one := map[rune]core.Access{'R': core.AccessRead, 'W': core.AccessWrite}[letter]
		if one == 0 || access&one != 0 {
			return syntaxError
		}
		access |= one
	}
	if access == 0 {
		return syntaxError
	}
	return s.addKeys(pattern, access)
}

func (s *selector) addKeys(pattern string, access core.Access) (problem string) {
	switch {
	case s.allKeys:
		return keyAfterAll
	case HasBlank(pattern):
		return syntaxError
	}
	at := slices.IndexFunc(s.keys, func(p keyPattern) bool { return p.text == pattern })
	if at < 0 {
		s.keys = append(s.keys, keyPattern{strings.Clone(pattern), access})
		return ""
	}
	s.keys[at].access |= access
	return ""
}

func (s *selector) addChannel(pattern string) (problem string) {
	switch {
	case s.allChannels:
		return channelAfterAll
	case HasBlank(pattern):
		return syntaxError
	}
	if !slices.Contains(s.channels, pattern) {
		s.channels = append(s.channels, strings.Clone(pattern))
	}
	return ""
}
