package shared

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"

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

func settingItem(name string) string { return "configured/setting/" + name }
func userItem(name string) string    { return "configured/user/" + strconv.QuoteToASCII(name) }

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
//
// Operators make the same edit on every node, but the nodes read it at different times. So the registry keeps the
// latest edit of each item that any node has applied. A node that repeated it would undo the commands since then.
type editSet map[string]string

const deletedItem = "deleted"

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

// unknownTo returns the edits that no node has applied yet.
func (e editSet) unknownTo(raft *shards.Raft) editSet {
	unknown := maps.Clone(e)
	maps.DeleteFunc(unknown, func(item, hash string) bool {
		applied, _ := raft.Meta(item)
		return applied == hash
	})
	return unknown
}

// markApplied fails without a quorum, or if another node comes first.
func (e editSet) markApplied(ctx context.Context, raft *shards.Raft) (done bool) {
	if len(e) == 0 {
		return true
	}
	first, others := slices.Min(slices.Collect(maps.Keys(e))), maps.Clone(e)
	delete(others, first)
	old, _ := raft.Meta(first)
	done, _ = raft.SwapMetaWith(ctx, first, old, e[first], others)
	return done
}
