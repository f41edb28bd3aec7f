package store

// view is the state of a Tx for reading.
type view struct {
	txs  [allDatabases]Tx
	turn turn
}

// View makes a Tx for reading, for database 0 (see On). Its methods that write panic. Keys are
// visible by the log time; Now follows max(now, log time). Any number of views may be used at once
// while no writer runs.
func (s *Store) View(now int64) *Tx {
	v, ok := s.views.Get().(*view)
	if !ok {
		v = &view{}
		v.bind(s)
	}
	v.turn = turn{now: max(s.head.now, now), view: v, check: s.checkUntil(s.head.now)}
	return &v.txs[0]
}

func (v *view) bind(s *Store) {
	for i := range v.txs {
		v.txs[i] = Tx{s: s, db: &s.dbs[i], turn: &v.turn}
	}
}

// View controls how long a Tx from Store.View lasts, and whether it reads the store or a snapshot.
type View struct{ tx *Tx }

// View returns the view that tx belongs to. It is not for a writer's Tx.
func (tx *Tx) View() View { return View{tx} }

// Release ends a view, which makes the next one cheaper. It is optional. Neither its Tx nor what On
// made of that may be used afterwards.
func (v View) Release() {
	tx := v.tx
	if from := tx.s.detachedFrom; from != nil {
		from.access.hits.Add(tx.s.access.hits.Load())
		from.access.misses.Add(tx.s.access.misses.Load())
		return
	}
	tx.s.views.Put(tx.turn.view)
}

// Detach moves a view to a copy-on-write snapshot of the store, so that writers may run beside it
// from then on. It may be called in the middle of a command, whose collections and iterators stay
// valid. A detached view does not record the use of keys.
func (v View) Detach() {
	s := v.tx.s
	s.detaching.Lock() // other views read none of the fields that this writes
	defer s.detaching.Unlock()
	c := &Store{
		slotOf: s.slotOf, head: s.head, made: s.made, group: s.group, slots: s.slots.clone(),
		reservedIn: s.reservedIn, reservedIndex: s.reservedIndex, detachedFrom: s,
	}
	c.access.loaded = s.access.loaded
	c.access.tracking.Store(s.access.tracking.Load())
	for i := range s.dbs {
		c.dbs[i] = s.dbs[i].clone()
	}
	for i := range s.compactor.decoded { // a writer would change these in place
		s.compactor.decoded[i].Store(nil)
	}
	s.beginEpoch()
	v.tx.turn.view.bind(c)
}

// Detached reports whether Detach has been called.
func (v View) Detached() bool { return v.tx.s.detachedFrom != nil }
