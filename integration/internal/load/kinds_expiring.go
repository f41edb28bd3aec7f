package load

import (
	"fmt"
	"math/rand/v2"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

const keyTTL = 400 * time.Millisecond

// expiringKeys are strings that only expiry removes. Each must last for its TTL and be
// gone soon after. Unlike leases, they are not extended by outages.
func expiringKeys(clock *Clock) Kind {
	return Kind{
		Name:  "expiring key",
		reads: "GET",
		// Both commands reply with the value they found.
		next: func(r *rand.Rand, key, _, unique string) []string {
			if r.IntN(4) == 0 {
				return []string{"SET", key, unique, "NX", "GET", "PX", millis(keyTTL)}
			}
			return []string{"GET", key}
		},
		check: func(ops []porcupine.Operation, _ time.Duration) (porcupine.LinearizationInfo, error) {
			for _, op := range ops {
				if out := op.Output.(outcome); op.Input.([]string)[0] != "SET" || out.unknown || !out.is(resp.Null) {
					continue
				}
				if err := checkLifetime(clock, op, ops); err != nil {
					return porcupine.LinearizationInfo{}, err
				}
			}
			return porcupine.LinearizationInfo{}, nil
		},
	}
}

// checkLifetime checks what the operations after a successful SET saw of its value.
func checkLifetime(clock *Clock, set porcupine.Operation, ops []porcupine.Operation) error {
	value := set.Input.([]string)[2]
	earliest, latest := clock.earliest(set.Call, keyTTL.Nanoseconds()), clock.latest(set.Return, keyTTL.Nanoseconds())
	for _, op := range ops {
		out := op.Output.(outcome)
		switch present := out.is(resp.Bulk(value)); {
		case out.unknown || op.Call <= set.Return:
		case present && op.Call > latest:
			return fmt.Errorf("%s had to expire by %v, and was read at %v", value, time.Duration(latest), time.Duration(op.Call))
		case !present && op.Return+clockGrain.Nanoseconds() < earliest:
			return fmt.Errorf("%s had to last until %v, and was gone at %v", value, time.Duration(earliest), time.Duration(op.Return))
		}
	}
	return nil
}
