package wait

import "sync"

// All calls f for all items concurrently and waits. It returns the first item of the slice that failed, and its error.
func All[T any](items []T, f func(T) error) (failed T, err error) {
	errs := make([]error, len(items))
	var running sync.WaitGroup
	for i, item := range items {
		running.Go(func() { errs[i] = f(item) })
	}
	running.Wait()
	for i, err := range errs {
		if err != nil {
			return items[i], err
		}
	}
	return failed, nil
}
