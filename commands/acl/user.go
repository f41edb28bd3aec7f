package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"
)

// User is one user. It does not change once it is in use: changes are made to
// clones.
type User struct {
	name      string
	enabled   bool
	noPass    bool // any password will do
	skips     bool // skip-sanitize-payload, which is kept and shown only
	passwords []string
	selectors []*selector // the first is the root, which rules outside of parentheses change
	judge     *judge      // nil: it may do everything
}

// newUser may do nothing.
func newUser(name string, allChannels bool) *User {
	return &User{name: strings.Clone(name), selectors: []*selector{newSelector(allChannels)}}
}

func (u *User) clone() *User {
	c := *u
	c.passwords, c.selectors, c.judge = slices.Clone(u.passwords), nil, nil
	for _, s := range u.selectors {
		c.selectors = append(c.selectors, s.clone())
	}
	return &c
}

func (u *User) root() *selector { return u.selectors[0] }

// apply changes the user by one rule, and says what is wrong with it, if anything.
func (g *grammar) apply(u *User, rule string) (wrong string) {
	switch strings.ToLower(rule) {
	case "":
	case "on":
		u.enabled = true
	case "off":
		u.enabled = false
	case "skip-sanitize-payload":
		u.skips = true
	case "sanitize-payload":
		u.skips = false
	case "nopass":
		u.noPass, u.passwords = true, nil
	case "resetpass":
		u.noPass, u.passwords = false, nil
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "reset":
		*u = *newUser(u.name, g.allChannels)
	default:
		return g.applyNamed(u, rule)
	}
	return ""
}

// applyNamed is apply for the rules that name something.
func (g *grammar) applyNamed(u *User, rule string) (wrong string) {
	switch first, last := rule[0], rule[len(rule)-1]; {
	case first == '>' || first == '#' || first == '<' || first == '!':
		return u.applyPassword(rule)
	case first == '(' && last == ')':
		s := newSelector(g.allChannels)
		for _, each := range wordsOf(rule[1:max(1, len(rule)-1)]) {
			if wrong := g.onSelector(s, each); wrong != "" {
				return wrong
			}
			if strings.HasSuffix(each, ")") { // it would end the selector when that is read again
				return wrongSyntax
			}
		}
		u.selectors = append(u.selectors, s)
		return ""
	}
	return g.onSelector(u.root(), rule)
}

func (g *grammar) onSelector(s *selector, rule string) (wrong string) {
	wrong = s.apply(g.vocabulary, rule)
	if wrong == wrongName && g.stored {
		return "" // of a newer version: what this one does not have nobody can send here
	}
	return wrong
}

// grammar is how rules are read.
type grammar struct {
	*vocabulary
	allChannels bool // what a new selector begins with (acl-pubsub-default)
	stored      bool // they were judged before, maybe by a newer version
}

// applyPassword adds a password (>, # for its hash) or takes one away (<, !).
func (u *User) applyPassword(rule string) (wrong string) {
	hash := rule[1:]
	if rule[0] == '>' || rule[0] == '<' {
		hash = hashOf(hash)
	} else if !isHash(hash) {
		return wrongHash
	}
	at := slices.Index(u.passwords, hash)
	if rule[0] == '>' || rule[0] == '#' {
		u.noPass = false
		if at < 0 {
			u.passwords = append(u.passwords, strings.Clone(hash))
		}
		return ""
	}
	if at < 0 {
		return wrongNoPassword
	}
	u.passwords = slices.Delete(u.passwords, at, at+1)
	return ""
}

// hashOf is how a password is kept.
func hashOf(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

func isHash(text string) bool {
	const digits = 2 * sha256.Size
	return len(text) == digits && strings.Trim(text, "0123456789abcdef") == ""
}

// admits tells whether the hash of a password lets the user in. It takes the same time
// whichever of the passwords it is like, and how much.
func (u *User) admits(hash string) bool {
	same := 0
	for _, p := range u.passwords {
		same |= subtle.ConstantTimeCompare([]byte(p), []byte(hash))
	}
	return u.enabled && (u.noPass || same == 1)
}

// flags are the words about the user itself, in Redis's order.
func (u *User) flags() []string {
	flags := []string{"off"}
	if u.enabled {
		flags[0] = "on"
	}
	if u.noPass {
		flags = append(flags, "nopass")
	}
	if u.skips {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// String is all that makes the user, but its name, as rules that make the same
// user again. It has passwords as hashes only.
func (u *User) String() string {
	words := u.flags()
	for _, p := range u.passwords {
		words = append(words, "#"+p)
	}
	return strings.Join(append(words, u.permissions()), " ")
}

// permissions is the part of String that is about commands, keys and channels.
func (u *User) permissions() string {
	parts := []string{u.root().String()}
	for _, s := range u.selectors[1:] {
		parts = append(parts, "("+s.String()+")")
	}
	return strings.Join(parts, " ")
}

// unrestricted tells whether the user may do everything.
func (u *User) unrestricted() bool { return slices.ContainsFunc(u.selectors, (*selector).unrestricted) }

// sealed prepares the user for use.
func (u *User) sealed(v *vocabulary) *User {
	if !u.unrestricted() {
		u.judge = &judge{vocabulary: v, name: u.name, rules: u.permissions(), selectors: u.selectors}
	}
	return u
}

// parse makes a user of its text. What is wrong in it counts as not being there,
// which permits less; it never is, unless somebody changed the text by hand.
func (g *grammar) parse(name, text string) *User {
	u := newUser(name, false)
	rules, _ := joinSelectors(wordsOf(text))
	for _, rule := range rules {
		g.apply(u, rule)
	}
	return u.sealed(g.vocabulary)
}
