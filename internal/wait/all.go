package wait

// All calls f for all items concurrently, and returns the first item of the slice that fails, with its error.
// Like a loop, it does not wait for the items after that one: their calls end in the background.
func All[T any](items []T, f func(T) error) (failed T, err error) {
	results := make([]chan error, len(items))
	for i, item := range items {
		results[i] = make(chan error, 1)
		go func() { results[i] <- f(item) }()
	}
	for i, result := range results {
		if err := <-result; err != nil {
			return items[i], err
		}
	}
	return failed, nil
}
