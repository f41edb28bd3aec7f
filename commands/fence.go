package commands

import (
	"fmt"

	"coordd/resp"
	"coordd/store"
)

// FENCE runs a write only for a current holder of the lock, or for its most recent
// grant after the lock was released. All concurrent holders (SHARED, PERMITS) can
// write.
//
// The first accepted FENCE creates a record of the newest token granted under the
// name, and each later grant updates it (fence_records.go). A name without a
// record accepts only a current holder, so dropping the record of a released lock
// never admits a stale writer (fence_trim.go).

// fencedAt is where the command stands in the arguments of FENCE.
const fencedAt = 3

// fences is a group of the table's, because FENCE carries out other rows.
//
// As LOCK it is not refused when memory is short (DenyOOM): the command in it
// may be the one that makes room.
func (t *Table) fences() Group {
	return Group{"coordination", []Spec{
		{"fence", -fencedAt - 1, Write | Movable, Keys{1, 1, 1, t.fenceKeys}, "coordd", "name token command [arg ...]", "Carries out a write for the holder of a lock, by its token; a holder of the past is refused once another has had the lock.", t.fence, nil},
		{Name: FenceTrimName, Arity: -1, Flags: Write | Internal | SinceV2, Since: "coordd", Syntax: "[limit]", Summary: "Trims the fence records of released locks.", Data: fenceTrim},
	}}
}

// Fenced is the command in the arguments of FENCE, or nil where spec, which has
// let them pass, is another one. Whoever judges commands judges that one as well.
func Fenced(spec *Spec, args []string) []string {
	if spec.Name != "fence" {
		return nil
	}
	return args[fencedAt:]
}

// fenceKeys are the name and the keys of the command. Channels of PUBLISH are
// among them: they have to be of the same group.
func (t *Table) fenceKeys(args []string) []int {
	keys := []int{1}
	if len(args) <= fencedAt {
		return keys
	}
	if spec, _ := t.fenced(args[fencedAt:], store.LatestFeatureVersion); spec != nil {
		for i := range spec.Keys.In(args[fencedAt:]) {
			keys = append(keys, fencedAt+i)
		}
	}
	return keys
}

// fenced finds the row of a command that FENCE is to carry out, or says why it
// may not.
func (t *Table) fenced(args []string, featureVersion int) (*Spec, resp.Reply) {
	spec, refusal := t.resolvePublic(args, featureVersion)
	switch {
	case spec == nil:
		return nil, refusal
	case spec.Name == "fence": // before its own command is looked at: the depth is the client's
		return nil, errFenceNested
	case spec.Data == nil:
		return nil, errNotFenced(spec.Name, "it is no command on data")
	case spec.Flags&(Write|MayRead) == 0:
		return nil, errNotFenced(spec.Name, "it only reads")
	case spec.Flags&AllShards != 0:
		return nil, errNotFenced(spec.Name, "it concerns all groups of keys")
	case spec.Flags&Blocking != 0:
		if _, waits := BlockTimeout(spec, args); waits {
			return nil, errNotFenced(spec.Name, "it would wait")
		}
	}
	return spec, resp.Reply{}
}

// fence answers what its command answers. If that fails, the record is
// updated all the same.
func (t *Table) fence(tx *store.Tx, args []string) resp.Reply {
	name := args[1]
	n, ok := parseInt(args[2])
	if !ok || n <= 0 {
		return errFenceToken
	}
	spec, refusal := t.fenced(args[fencedAt:], tx.FeatureVersion())
	if spec == nil {
		return refusal
	}
	if refusal := passFence(tx, name, uint64(n)); refusal.IsError() {
		return refusal
	}
	return spec.Data(tx, args[fencedAt:])
}

// passFence refuses a token, or records the use of the name.
func passFence(tx *store.Tx, name string, token uint64) (refusal resp.Reply) {
	if tx.FeatureVersion() < store.FeatureV2 {
		return passFenceV1(tx, name, token)
	}
	records, key := fenceRecordsOf(tx), fenceKey(tx.DB(), name)
	recorded := records.token(key)
	if recorded > tx.LastToken() { // never granted: left by feature version 1
		recorded = 0
	}
	held, _ := tx.Lock(name) // a key of another type is no lock
	newest, holds := newestHolder(held, token)
	newest = max(newest, recorded)
	exclusive := held.Len() > 0 && held.Mode() == store.Exclusive
	switch {
	case token < newest && (exclusive || !holds):
		return errFenced(token, newest, name)
	case holds:
	case recorded == 0:
		return errFencedUnknown(token, name)
	case token > newest || exclusive:
		return errFencedForeign(token, name)
	}
	if held.Len() > 0 {
		records.activate(key, newest)
	} else {
		records.release(key, newest)
	}
	return resp.Reply{}
}

// errFencedForeign is the reply to a token that is not old, but is not this lock's.
func errFencedForeign(token uint64, name string) resp.Reply {
	return resp.Error(fmt.Sprintf("FENCED token %d was not granted for the lock %s", token, shown(name)))
}

// newestHolder returns the largest token among the holders, and whether token is
// one of theirs.
func newestHolder(held *store.Lock, token uint64) (newest uint64, holds bool) {
	held.Each(func(h store.Holder) bool {
		newest = max(newest, h.Token)
		holds = holds || h.Token == token
		return true
	})
	return newest, holds
}

// noteGrant writes a token that LOCK has just granted to the name's record, if it
// has one. No real token is larger, so this also repairs a record that feature
// version 1 took from a client.
func noteGrant(tx *store.Tx, name string, token uint64) {
	records := fenceRecordsOf(tx)
	if records.empty() {
		return
	}
	key := fenceKey(tx.DB(), name)
	if tx.FeatureVersion() < store.FeatureV2 {
		noteGrantV1(records, key, token)
	} else if records.token(key) != 0 {
		records.activate(key, token)
	}
}
