package acl

import (
	"slices"
	"strings"
)

// Parser applies rules to users.
type Parser struct {
	Index       *CommandIndex
	AllChannels bool // a new selector allows all channels (acl-pubsub-default)

	// skipUnknown is for stored rules. They were validated, perhaps by a newer release, and a command
	// that this one lacks cannot be sent here.
	skipUnknown bool
}

// Parse builds a user from stored rules, as User.String returns them. It skips invalid rules, which
// allows less; there are none unless the text was edited by hand.
func Parse(index *CommandIndex, name, text string) *User {
	p := Parser{Index: index, skipUnknown: true}
	u := p.NewUser(name)
	rules, _ := JoinSelectors(splitRules(text))
	for _, rule := range rules {
		p.Apply(u, rule)
	}
	if !slices.ContainsFunc(u.selectors, (*selector).isUnrestricted) {
		u.authorizer = &Authorizer{table: index.table, name: u.name, rules: u.permissions(), selectors: u.selectors}
	}
	return u
}

// NewUser returns a disabled user that may run no command.
func (p Parser) NewUser(name string) *User {
	return &User{name: strings.Clone(name), selectors: []*selector{newSelector(p.AllChannels)}}
}

// Apply changes a user by one rule. It returns Redis's text for an invalid rule, or "".
func (p Parser) Apply(u *User, rule string) (problem string) {
	switch strings.ToLower(rule) {
	case "":
	case "on":
		u.enabled = true
	case "off":
		u.enabled = false
	case "skip-sanitize-payload":
		u.skipSanitize = true
	case "sanitize-payload":
		u.skipSanitize = false
	case "nopass":
		u.noPass, u.passwords = true, nil
	case "resetpass":
		u.noPass, u.passwords = false, nil
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "reset":
		*u = *p.NewUser(u.name)
	default:
		return p.applyWithOperand(u, rule)
	}
	return ""
}

// applyWithOperand applies a password, a selector, or a rule of the root selector.
func (p Parser) applyWithOperand(u *User, rule string) (problem string) {
	switch {
	case strings.ContainsAny(rule[:1], "><#!"):
		return u.applyPassword(rule)
	case strings.HasPrefix(rule, "(") && strings.HasSuffix(rule, ")"):
		return p.addSelector(u, rule[1:len(rule)-1])
	}
	return p.applyToSelector(u.root(), rule)
}

func (p Parser) addSelector(u *User, rules string) (problem string) {
	s := newSelector(p.AllChannels)
	for _, rule := range splitRules(rules) {
		if problem := p.applyToSelector(s, rule); problem != "" {
			return problem
		}
		if strings.HasSuffix(rule, ")") { // it would end the selector when that is parsed again
			return syntaxError
		}
	}
	u.selectors = append(u.selectors, s)
	return ""
}

func (p Parser) applyToSelector(s *selector, rule string) (problem string) {
	problem = s.apply(p.Index, rule)
	if problem == UnknownName && p.skipUnknown {
		return ""
	}
	return problem
}

// separators stand between rules. Other Unicode spaces can be part of a pattern.
const separators = " \t\n\v\f\r"

// HasBlank reports whether a text contains a separator or NUL, and so cannot be part of a line of rules.
func HasBlank(text string) bool { return strings.ContainsAny(text, separators+"\x00") }

func splitRules(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(separators, r) })
}

// JoinSelectors makes one rule of each selector in parentheses that spans several arguments.
// unclosed is the argument that opens a selector without an end, or "".
func JoinSelectors(args []string) (rules []string, unclosed string) {
	for _, arg := range args {
		if unclosed != "" {
			rules[len(rules)-1] += " " + arg
		} else {
			rules = append(rules, arg)
			if strings.HasPrefix(arg, "(") {
				unclosed = arg
			}
		}
		if strings.HasSuffix(arg, ")") {
			unclosed = ""
		}
	}
	if unclosed != "" {
		return nil, unclosed
	}
	return rules, ""
}
