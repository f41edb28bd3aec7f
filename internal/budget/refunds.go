package budget

const (
	// RefundSteps is what a prepaid removal returns: enough for a script that runs dozens of commands for each.
	RefundSteps = 10_000
	// minElementBytes is the lowest price of an element.
	minElementBytes = 24
)

// Refunds decides which removals are prepaid. An element can be removed only once, and its write was
// admitted, so removing it returns steps. They cannot be saved up, and what the request itself has
// added returns none, which keeps an endless script from lasting longer.
type Refunds struct {
	Enabled bool // from feature version 5
	// Complete, from feature version 6, also counts what the request has added while its Account
	// was paused, or in an earlier script.
	Complete bool

	Removed int // elements whose removal was prepaid
	added   int // at least the elements that the request has added and not removed again
}

// prepaid returns how many of the next removals must be of elements that existed before the request.
func (r *Refunds) prepaid(elements int) int {
	if !r.Enabled {
		return 0
	}
	return max(0, elements-r.added)
}

func (r *Refunds) add(bytes int, charged bool) {
	if charged || r.Complete {
		r.added += max(bytes, 0) / minElementBytes
	}
}

func (r *Refunds) remove(elements int) (prepaid int) {
	prepaid = r.prepaid(elements)
	r.added = max(0, r.added-elements)
	r.Removed += prepaid
	return prepaid
}

// Resume continues from a copy that a script has used.
func (r *Refunds) Resume(script Refunds) {
	r.Removed = script.Removed
	if r.Complete {
		r.added = script.added
	}
}
