package failover

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"
)

// relativeIDs returns the positions of "$" and "+" in a blocking XREAD, and its number of streams.
// In a repeat they would mean a later entry, and skip those in between.
func relativeIDs(args []any) (positions []int, streams int) {
	if len(args) == 0 || !isWord(args[0], "xread") {
		return nil, 0
	}
	at := slices.IndexFunc(args, func(arg any) bool { return isWord(arg, "streams") })
	if at < 0 || !slices.ContainsFunc(args[:at], func(arg any) bool { return isWord(arg, "block") }) {
		return nil, 0
	}
	streams = (len(args) - at - 1) / 2
	for i := len(args) - streams; i < len(args); i++ {
		if isWord(args[i], "$", "+") {
			positions = append(positions, i)
		}
	}
	return positions, streams
}

// pinStreams replaces the relative IDs of a request, so that it can be repeated. If the server
// refuses a lookup, the request stays as it is.
func (r *request) pinStreams(ctx context.Context, process redis.ProcessHook) error {
	positions, streams := relativeIDs(r.last().Args())
	if positions == nil {
		return nil
	}
	args := slices.Clone(r.last().Args())
	for _, i := range positions {
		newest := redis.NewXMessageSliceCmd(ctx, "xrevrange", args[i-streams], "+", "-", "count", 1)
		switch err := process(ctx, newest); {
		case replied(err) && !SafeToRetry(err):
			return nil
		case err != nil:
			return err
		case len(newest.Val()) == 0:
			args[i] = "0-0"
		case isWord(args[i], "$"):
			args[i] = newest.Val()[0].ID
		}
	}
	r.pinned = args
	return nil
}

// wouldSkip reports whether a repeat could miss entries.
func (r *request) wouldSkip() bool {
	positions, _ := relativeIDs(r.last().Args())
	return positions != nil && r.pinned == nil
}
