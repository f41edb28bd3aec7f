package core

import "iter"

// In yields the positions of the keys in args, whose arity must have been checked.
// It yields none if Find cannot parse them; the handler reports the error.
func (k Keys) In(args []string) iter.Seq[int] {
	return func(yield func(int) bool) {
		if k.Find != nil {
			for _, i := range k.Find(args) {
				if !yield(i) {
					return
				}
			}
			return
		}
		if k.First == 0 {
			return
		}
		last := k.Last
		if last < 0 {
			last += len(args)
		}
		for i := k.First; i <= last && i < len(args); i += k.Step {
			if !yield(i) {
				return
			}
		}
	}
}

// firstPositions is never changed.
var firstPositions = func() (all [64]int) {
	for i := range all {
		all[i] = i
	}
	return all
}()

// Positions returns a result for Keys.Find: n positions from one on. It allocates only for long commands.
func Positions(from, n int) []int {
	if from+n <= len(firstPositions) {
		return firstPositions[from : from+n : from+n]
	}
	all := make([]int, n)
	for i := range all {
		all[i] = from + i
	}
	return all
}
