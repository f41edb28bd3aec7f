package shared

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"

	"coordd/internal/defaultuser"
	"coordd/server/internal/shards"
)

// configuredFile is in the data directory, and holds a configured.
const configuredFile = "configured.json"

// configured is what a node's flags, environment and files say about the things that the cluster can store.
type configured struct {
	Settings map[string]string
	Users    defaultuser.Settings // passwords are hashed
}

const userItems = "user/"

func settingItem(name string) string { return "setting/" + name }
func userItem(name string) string    { return userItems + strconv.QuoteToASCII(name) }

// items returns a hash of each setting and user.
func (c configured) items() map[string]string {
	items := map[string]string{}
	add := func(item, text string) {
		sum := sha256.Sum256([]byte(text))
		items[item] = hex.EncodeToString(sum[:16])
	}
	for name, value := range c.Settings {
		add(settingItem(name), value)
	}
	for name, rules := range c.Users.Users {
		add(userItem(name), rules)
	}
	if rules, _ := c.Users.DefaultUser(); rules != "" {
		add(userItem(defaultuser.Name), rules)
	}
	return items
}

// An editSet has the new hash of each edited item, or deletedItem.
type editSet map[string]string

const deletedItem = "deleted"

// Operators make the same edit on every node, but the nodes read it at different times. One that repeated it would
// undo the commands since then. So the registry has marks of two kinds for an item, each with a hash and a node's ID.
const (
	appliedMark = "edit-applied/" // the latest edit that a start or ACL LOAD has applied
	savedMark   = "edit-saved/"   // what ACL SAVE has written since, to a file that other nodes may share
)

func editsBetween(before, after configured) editSet {
	earlier, edits := before.items(), editSet(after.items())
	for item, hash := range earlier {
		switch edits[item] {
		case hash:
			delete(edits, item)
		case "":
			edits[item] = deletedItem
		}
	}
	return edits
}

func (e editSet) has(item string) bool { return e[item] != "" }

// unknownTo returns the edits that no other node has marked.
func (e editSet) unknownTo(raft *shards.Raft) editSet {
	unknown := maps.Clone(e)
	for _, kind := range []string{appliedMark, savedMark} {
		maps.DeleteFunc(unknown, func(item, hash string) bool {
			mark, _ := raft.Meta(kind + item)
			marked, node, _ := strings.Cut(mark, " ")
			return marked == hash && node != raft.ID()
		})
	}
	return unknown
}

// publish marks the edits. It fails without a quorum, or if another node comes first.
func (e editSet) publish(ctx context.Context, raft *shards.Raft, kind string) (done bool) {
	if len(e) == 0 {
		return true
	}
	marks := map[string]string{}
	for item, hash := range e {
		marks[savedMark+item] = ""
		marks[kind+item] = hash + " " + raft.ID()
	}
	first := kind + slices.Min(slices.Collect(maps.Keys(e)))
	old, _ := raft.Meta(first)
	mark := marks[first]
	delete(marks, first)
	done, _ = raft.SwapMetaWith(ctx, first, old, mark, marks)
	return done
}
