package store

// Cost counts what a request has consumed. The store only keeps it, for the limits of
// package commands. It starts at zero with each entry and view.
type Cost struct {
	Budget  int // bytes that the request may use; 0: the fixed limits of an entry apply
	Replies int // bytes; see Answered
	Grown   int // bytes; see Tx.Grown
	Work    int // estimated steps of about 2 ns, beyond what the size of the request shows
	Toil    Toil
}

// Cost returns the counters of the running request. The caller may change them.
func (tx *Tx) Cost() *Cost { return &tx.turn.cost }
