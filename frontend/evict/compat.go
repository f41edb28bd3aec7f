package evict

// GroupSize is LastGroupSize after a measurement.
//
// Deprecated: Use LastGroupSize.
func (e *Evictor) GroupSize(index int) (bytes int64, ok bool) {
	e.Used()
	return e.LastGroupSize(index)
}
