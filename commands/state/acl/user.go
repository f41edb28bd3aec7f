package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"

	"coordd/internal/resputil"
	"coordd/resp"
)

// User is one ACL user. A user that is in use is immutable: changes are made to a Clone.
type User struct {
	name         string
	enabled      bool
	noPass       bool        // any password is accepted
	skipSanitize bool        // skip-sanitize-payload, which is only kept and shown
	passwords    []string    // hashes
	selectors    []*selector // the first is the root, which rules outside of parentheses change
	authorizer   *Authorizer
}

// Name returns the user's name.
func (u *User) Name() string { return u.name }

// IsEnabled reports whether the user may log in.
func (u *User) IsEnabled() bool { return u.enabled }

// IsPasswordless reports whether the user accepts any password.
func (u *User) IsPasswordless() bool { return u.noPass }

// Authorizer returns nil if the user may do everything. It is valid only for the result of Parse.
func (u *User) Authorizer() *Authorizer { return u.authorizer }

// Clone returns a copy for Parser.Apply.
func (u *User) Clone() *User {
	c := *u
	c.passwords = slices.Clone(u.passwords)
	c.selectors, c.authorizer = nil, nil
	for _, s := range u.selectors {
		c.selectors = append(c.selectors, s.clone())
	}
	return &c
}

// WithPassword returns a Clone that has only this password, or that accepts any if it is "".
func (u *User) WithPassword(password string) *User {
	c := u.Clone()
	c.passwords = nil
	c.noPass = password == ""
	if password != "" {
		c.passwords = []string{HashPassword(password)}
	}
	return c
}

func (u *User) root() *selector { return u.selectors[0] }

// applyPassword adds a password (>, or # for its hash) or removes one (<, or ! for its hash).
func (u *User) applyPassword(rule string) (problem string) {
	hash := rule[1:]
	if rule[0] == '>' || rule[0] == '<' {
		hash = HashPassword(hash)
	} else if !isHash(hash) {
		return invalidHash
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
		return noSuchPassword
	}
	u.passwords = slices.Delete(u.passwords, at, at+1)
	return ""
}

// HashPassword returns the stored form of a password.
func HashPassword(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

func isHash(text string) bool {
	const digits = 2 * sha256.Size
	return len(text) == digits && strings.Trim(text, "0123456789abcdef") == ""
}

// Accepts reports whether the user can log in with the password of this hash. Its duration does not
// depend on which password matches, or how much of one.
func (u *User) Accepts(hash string) bool {
	matches := 0
	for _, p := range u.passwords {
		matches |= subtle.ConstantTimeCompare([]byte(p), []byte(hash))
	}
	return u.enabled && (u.noPass || matches == 1)
}

// flags returns the user's flags in Redis's order.
func (u *User) flags() []string {
	flags := []string{"off"}
	if u.enabled {
		flags[0] = "on"
	}
	if u.noPass {
		flags = append(flags, "nopass")
	}
	if u.skipSanitize {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// String returns rules from which Parse builds the same user. Passwords appear only as hashes.
func (u *User) String() string {
	rules := u.flags()
	for _, p := range u.passwords {
		rules = append(rules, "#"+p)
	}
	return strings.Join(append(rules, u.permissions()), " ")
}

// permissions returns the part of String that is about commands, keys and channels.
func (u *User) permissions() string {
	parts := []string{u.root().String()}
	for _, s := range u.selectors[1:] {
		parts = append(parts, "("+s.String()+")")
	}
	return strings.Join(parts, " ")
}

// Describe returns the reply of ACL GETUSER.
func (u *User) Describe() resp.Reply {
	selectors := []resp.Reply{}
	for _, s := range u.selectors[1:] {
		selectors = append(selectors, resp.Map(s.describe()...))
	}
	fields := []resp.Reply{
		resp.Bulk("flags"), resp.Set(resputil.Bulks(u.flags())...),
		resp.Bulk("passwords"), resp.Array(resputil.Bulks(u.passwords)...),
	}
	fields = append(fields, u.root().describe()...)
	return resp.Map(append(fields, resp.Bulk("selectors"), resp.Array(selectors...))...)
}

func (s *selector) describe() []resp.Reply {
	return []resp.Reply{
		resp.Bulk("commands"), resp.Bulk(s.commandRules()),
		resp.Bulk("keys"), resp.Bulk(s.keyRules()),
		resp.Bulk("channels"), resp.Bulk(s.channelRules()),
	}
}
