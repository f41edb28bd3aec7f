package store

import "coordd/internal/extension"

// txExtension names the embedded field, which must not be exported.
type txExtension = extension.Handle[extension.StoreTx]

// extendedTx implements extension.StoreTx.
type extendedTx struct{ *Tx }

func (tx *Tx) bind(s *Store, db int, t *turn) {
	*tx = Tx{s: s, db: &s.dbs[db], turn: t, txExtension: extension.New[extension.StoreTx](extendedTx{tx})}
}

func (tx extendedTx) RemoveRanks(key string, from, to int) {
	z, _ := tx.MakeZSet(key) // it is one
	z.removeRanks(from, to)
}

func (tx extendedTx) HasValue(key string, sum uint64, digest func(string) uint64) bool {
	e := tx.find(key)
	return e != nil && e.kind() != StringType && e.collection().hasValue(sum, digest)
}

func (tx extendedTx) Detach(key string, from func(lease string) bool) {
	for _, l := range tx.leasedIn(key) {
		if from(l.id) {
			tx.Attachments().Set(l.Attachment, "")
		}
	}
}

func (tx extendedTx) MetOverdue() (met bool) {
	met, tx.turn.metOverdue = tx.turn.metOverdue, false
	return met
}

func (tx extendedTx) NextExpiry() int64 { return tx.s.nextExpiry }
