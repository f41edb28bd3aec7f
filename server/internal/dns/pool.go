package dns

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/miekg/dns"

	"coordd/commands/state/queries"
	"coordd/resp"
	"coordd/server/internal/hostport"
)

// member is an address with a weight above 0.
type member struct {
	hostport.Address
	weight float64

	// Built for the first SRV query, and shared by the others of the same read.
	target string
	glue   dns.RR // the target's address; nil for a host name
}

// parsePool keeps the members in a reply to queries.Eligible that are addresses.
func parsePool(reply resp.Reply) []member {
	pool := make([]member, 0, len(reply.Elems)/2)
	for name, weight := range queries.ParseEligible(reply) {
		if a, ok := hostport.Parse(name); ok {
			pool = append(pool, member{Address: a, weight: min(weight, math.MaxFloat64/(2*queries.MaxMembers))}) // sums stay finite
		}
	}
	return pool
}

// merge returns the addresses that keep accepts, as it returns them. Equal ones become one member
// with the sum of their weights, since a DNS answer must not repeat a record.
func merge(pool []member, keep func(hostport.Address) (hostport.Address, bool)) []member {
	merged, index := make([]member, 0, len(pool)), make(map[hostport.Address]int, len(pool))
	for _, m := range pool {
		a, ok := keep(m.Address)
		if i, seen := index[a]; ok && seen {
			merged[i].weight += m.weight
		} else if ok {
			index[a], merged = len(merged), append(merged, member{Address: a, weight: m.weight})
		}
	}
	return merged
}

// HAProxy divides an SRV weight by weightUnit and rounds up.
const (
	weightUnit = 256
	maxUnits   = math.MaxUint16 / weightUnit
)

// scaleWeights replaces the weights by SRV weights in the same proportions. Integers up to
// maxUnits keep them exactly.
func scaleWeights(pool []member) {
	heaviest, integers := 0.0, true
	for _, m := range pool {
		heaviest, integers = max(heaviest, m.weight), integers && m.weight == math.Trunc(m.weight)
	}
	for i, m := range pool {
		units := m.weight
		if !integers || heaviest > maxUnits {
			units = m.weight / heaviest * maxUnits
		}
		if units > 1 {
			units = math.Round(units)
		}
		pool[i].weight = max(1, math.Round(units*weightUnit))
	}
}

// draw returns up to n members in random order. Each comes first with a probability in proportion
// to its weight, and so on among the rest.
func draw(pool []member, n int) []*member {
	type arrival struct {
		*member
		time float64
	}
	race := make([]arrival, len(pool))
	for i := range pool {
		race[i] = arrival{&pool[i], rand.ExpFloat64() / pool[i].weight}
	}
	slices.SortFunc(race, func(a, b arrival) int { return cmp.Compare(a.time, b.time) })
	drawn := make([]*member, min(n, len(pool)))
	for i := range drawn {
		drawn[i] = race[i].member
	}
	return drawn
}
