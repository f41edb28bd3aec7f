package fence

import (
	"fmt"

	"coordd/commands/errs"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Check refuses a token, or records the use of the name.
func Check(tx *store.Tx, name string, token uint64) (refusal resp.Reply) {
	if tx.FeatureVersion() < features.V2 {
		return checkV1(tx, name, token)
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
	case recorded == 0 && tx.FeatureVersion() < features.V6:
		return errFencedUnknown(token, name)
	case recorded == 0:
		return errNotHeld(token, name)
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
	return resp.Error(fmt.Sprintf("FENCED token %d was not granted for the lock %s", token, errs.Printable(name)))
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

// NoteGrant writes a token that LOCK has just granted to the name's record, if it
// has one. No real token is larger, so this also repairs a record that feature
// version 1 took from a client.
func NoteGrant(tx *store.Tx, name string, token uint64) {
	records := fenceRecordsOf(tx)
	if records.empty() {
		return
	}
	key := fenceKey(tx.DB(), name)
	if tx.FeatureVersion() < features.V2 {
		noteGrantV1(records, key, token)
	} else if records.token(key) != 0 {
		records.activate(key, token)
	}
}
