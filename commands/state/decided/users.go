package decided

import (
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

var storedUsers = commands.Decisions{Hash: "acl", Index: "acl.index"}

// Users are all stored users as of a log entry, and the effect of a change. A later one replaces
// an earlier one whole.
type Users struct {
	Index uint64
	Users map[string]string // rules by name
}

// UserRows returns the part of Commands that changes and reads users.
func UserRows() []core.Spec {
	return []core.Spec{
		{Name: logcmd.ACLPut, Arity: -4, Flags: write, Since: "coordd", Summary: "Changes users.", Data: changeUsers},
		{Name: logcmd.ACLGet, Arity: 1, Flags: read, Since: "coordd", Summary: "Reads the users.", Data: storedUsers.Reply},
	}
}

// ReadUsers returns a group's users.
func ReadUsers(tx *store.Tx) Users {
	index, rules := storedUsers.Read(tx)
	return Users{index, rules}
}

// ParseUsers decodes the reply of logcmd.ACLGet.
func ParseUsers(reply resp.Reply) Users {
	index, rules := commands.ParseDecisions(reply)
	return Users{index, rules}
}

// ChangeUsers encodes logcmd.ACLPut, which takes effect only if Users.Index still equals index.
// Empty rules remove a user.
func ChangeUsers(index uint64, rules map[string]string) []string {
	return appendPairs([]string{logcmd.ACLPut, strconv.FormatUint(index, 10)}, sortedPairs(rules))
}

// UsersChange is a decoded logcmd.ACLPut.
type UsersChange struct {
	index string // apply compares it as text
	Rules []Pair
}

// ParseUsersChange is the inverse of ChangeUsers.
func ParseUsersChange(args []string) (c UsersChange, ok bool) {
	rules, ok := parsePairs(args[2:])
	return UsersChange{args[1], rules}, ok
}

// Index returns the Users.Index that the change requires.
func (c UsersChange) Index() uint64 {
	index, _ := strconv.ParseUint(c.index, 10, 64)
	return index
}

// ChangedReply encodes the reply of logcmd.ACLPut. If another change came first, nothing has changed,
// and the sender evaluates its command again.
func ChangedReply(changed bool) resp.Reply {
	if changed {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// HasChanged is the inverse of ChangedReply, and false for an error.
func HasChanged(reply resp.Reply) bool { return reply.Int == 1 }

func changeUsers(tx *store.Tx, args []string) resp.Reply {
	if IsSealed(tx) {
		return resp.Error(SealedError)
	}
	system := tx.On(store.System)
	hash, err := system.MakeHash(storedUsers.Hash)
	change, ok := ParseUsersChange(args)
	if err != nil || !ok {
		return resp.Error("ERR the users of the cluster do not decode")
	}
	last, _, _ := system.Get(storedUsers.Index)
	isFirst := last == "" && change.index == "0"
	if change.index != last && !isFirst {
		return ChangedReply(false)
	}
	for _, user := range change.Rules {
		if user.Value == "" {
			hash.Remove(user.Name)
		} else {
			hash.Put(user.Name, user.Value)
		}
	}
	storedUsers.Stamp(tx)
	tx.Emit(ReadUsers(tx))
	return ChangedReply(true)
}

// MarshalJSON implements json.Marshaler. Names and rules may contain any bytes, but JSON only
// UTF-8, so other texts get a second level of quoting.
func (d Users) MarshalJSON() ([]byte, error) {
	type plain Users
	users := map[string]string{}
	for name, rules := range d.Users {
		users[quoted(name)] = quoted(rules)
	}
	return json.Marshal(plain{d.Index, users})
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *Users) UnmarshalJSON(text []byte) error {
	type plain Users
	var decoded plain
	if err := json.Unmarshal(text, &decoded); err != nil {
		return err
	}
	*d = Users{decoded.Index, map[string]string{}}
	for name, rules := range decoded.Users {
		d.Users[unquoted(name)] = unquoted(rules)
	}
	return nil
}

func quoted(text string) string {
	if utf8.ValidString(text) && !strings.HasPrefix(text, `"`) {
		return text
	}
	return strconv.Quote(text)
}

func unquoted(text string) string {
	if plain, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return plain
	}
	return text
}
