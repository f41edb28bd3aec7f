package acl

import (
	"slices"
	"strings"

	"coordd/commands"
)

// What is wrong with a rule, in Redis's words.
const (
	wrongName       = "Unknown command or category name in ACL"
	wrongSyntax     = "Syntax error"
	wrongPattern    = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
	wrongChannel    = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
	wrongNoPassword = "The password you are trying to remove from the user does not exist"
	wrongHash       = "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	wrongFirstArg   = "Allowing first-arg of a subcommand is not supported"
)

// apply changes the selector by one rule, and says what is wrong with it, if
// anything: then nothing has changed.
func (s *selector) apply(v *vocabulary, rule string) (wrong string) {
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
		s.everything(true)
	case "nocommands", "-@all":
		s.everything(false)
	default:
		return s.applyNamed(v, rule)
	}
	return ""
}

// applyNamed is apply for the rules that name something.
func (s *selector) applyNamed(v *vocabulary, rule string) (wrong string) {
	rest := rule[min(1, len(rule)):]
	switch {
	case strings.HasPrefix(rule, "~"):
		return s.addKeys(rest, readAndWrite)
	case strings.HasPrefix(rule, "%"):
		return s.addSomeKeys(rest)
	case strings.HasPrefix(rule, "&"):
		return s.addChannel(rest)
	case strings.HasPrefix(rule, "+@"), strings.HasPrefix(rule, "-@"):
		category := strings.ToLower(rest)
		if !slices.Contains(commands.ACLCategories, category[1:]) {
			return wrongName
		}
		s.permit(v.byCategory()[category[1:]], rule[0] == '+')
		s.note(category, rule[0] == '+')
		return ""
	case strings.HasPrefix(rule, "+") || strings.HasPrefix(rule, "-"):
		if v.knows(rest) {
			s.note(strings.ToLower(rest), rule[0] == '+')
			return ""
		}
		return s.applyCommand(v, rule)
	}
	return wrongSyntax
}

// applyCommand is apply for the rules that name a command which there is here.
func (s *selector) applyCommand(v *vocabulary, rule string) (wrong string) {
	rest := rule[1:]
	if rule[0] == '+' && strings.Contains(rest, "|") {
		return s.addPart(v, rest)
	}
	row := v.row(rest)
	if row == nil {
		return wrongName
	}
	s.permit(v.family(row.Name), rule[0] == '+')
	s.note(row.Name, rule[0] == '+')
	return ""
}

// addPart allows a subcommand, or a command with a first argument.
func (s *selector) addPart(v *vocabulary, text string) (wrong string) {
	at := strings.LastIndexByte(text, '|')
	row, part := v.row(text[:at]), text[at+1:]
	switch {
	case row == nil:
		return wrongName
	case strings.Contains(row.Name, "|"):
		return wrongFirstArg
	case part == "" || hasBlank(part):
		return wrongSyntax
	}
	if len(v.table.Subs(row.Name)) == 0 {
		known := func(arg string) bool { return strings.EqualFold(arg, part) }
		if !slices.ContainsFunc(s.firstArgs[row.Name], known) {
			s.firstArgs[row.Name] = append(slices.Clone(s.firstArgs[row.Name]), strings.ToLower(part))
		}
		s.note(row.Name+"|"+strings.ToLower(part), true)
		return ""
	}
	sub := v.row(text)
	if sub == nil {
		return wrongName
	}
	s.permit([]string{sub.Name}, true)
	s.note(sub.Name, true)
	return ""
}

// addSomeKeys reads what stands behind %.
func (s *selector) addSomeKeys(text string) (wrong string) {
	if s.allKeys {
		return wrongPattern
	}
	letters, pattern, _ := strings.Cut(text, "~")
	access := commands.Access(0)
	for _, letter := range strings.ToUpper(letters) {
		one := map[rune]commands.Access{'R': commands.AccessRead, 'W': commands.AccessWrite}[letter]
		if one == 0 || access&one != 0 {
			return wrongSyntax
		}
		access |= one
	}
	if access == 0 {
		return wrongSyntax
	}
	return s.addKeys(pattern, access)
}

func (s *selector) addKeys(pattern string, access commands.Access) (wrong string) {
	switch {
	case s.allKeys:
		return wrongPattern
	case hasBlank(pattern):
		return wrongSyntax
	}
	at := slices.IndexFunc(s.keys, func(p keyPattern) bool { return p.text == pattern })
	if at < 0 {
		s.keys = append(s.keys, keyPattern{strings.Clone(pattern), access})
		return ""
	}
	s.keys[at].access |= access
	return ""
}

func (s *selector) addChannel(pattern string) (wrong string) {
	switch {
	case s.allChannels:
		return wrongChannel
	case hasBlank(pattern):
		return wrongSyntax
	}
	if !slices.Contains(s.channels, pattern) {
		s.channels = append(s.channels, strings.Clone(pattern))
	}
	return ""
}

// blanks are what stands between rules. Others, as Unicode knows them, are part of
// a pattern.
const blanks = " \t\n\v\f\r"

// hasBlank tells whether a text could not stand in a line of rules.
func hasBlank(text string) bool { return strings.ContainsAny(text, blanks+"\x00") }

// wordsOf splits a line of rules.
func wordsOf(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(blanks, r) })
}

// joinSelectors joins rules in parentheses that are spread over several words.
// bad is the word that opens one that is not closed, "" if all are.
func joinSelectors(words []string) (rules []string, bad string) {
	open := -1
	for i, word := range words {
		switch {
		case open >= 0:
			rules[len(rules)-1] += " " + word
			if strings.HasSuffix(word, ")") {
				open = -1
			}
			continue
		case strings.HasPrefix(word, "(") && !strings.HasSuffix(word, ")"):
			open = i
		}
		rules = append(rules, word)
	}
	if open >= 0 {
		return nil, words[open]
	}
	return rules, ""
}
