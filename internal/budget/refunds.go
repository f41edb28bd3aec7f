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
	// Exact, from feature version 6, counts an added element once whatever its size, and also while
	// the Account is paused, or in an earlier script.
	Exact bool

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

// add counts growth that is at most so many elements.
func (r *Refunds) add(bytes, elements int, charged bool) {
	bySize := max(bytes, 0) / minElementBytes
	if r.Exact {
		r.added += min(bySize, elements)
	} else if charged {
		r.added += bySize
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
	if r.Exact {
		r.added = script.added
	}
}
