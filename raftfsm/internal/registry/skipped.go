package registry

import (
	"context"
	"errors"
	"strconv"
)

// maxSkipped keeps fast-forwarded clocks within the range of Unix nanoseconds.
const maxSkipped = 100 * 365 * 24 * 3600 * 1000 // ms

// Skipped returns the ms by which tests have fast-forwarded the cluster. Every group follows it.
func (r *Registry) Skipped() int64 {
	_, ms := r.skipped()
	return ms
}

func (r *Registry) skipped() (text string, ms int64) {
	text, found := r.Get(skippedName)
	if found {
		ms, _ = strconv.ParseInt(text, 10, 64) // Skip wrote it
	}
	return text, ms
}

// Skip adds ms to Skipped.
func (c *Client) Skip(ctx context.Context, ms int64) error {
	for {
		old, total := c.skipped()
		if ms > maxSkipped-total {
			return errors.New("the clocks cannot advance by more than 100 years in total")
		}
		if swapped, err := c.swap(ctx, skippedName, old, strconv.FormatInt(total+ms, 10), nil); swapped || err != nil {
			return err
		}
	}
}
