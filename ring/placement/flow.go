package placement

import (
	"math"
	"slices"
)

// demand asks for distinct nodes.
type demand struct {
	count  int
	costs  map[string]int64 // the candidates
	isLoad bool
}

// assign meets the demands at the lowest total cost, as a minimum-cost flow:
//
//	demand -> (demand, zone) -> node -> sink
//
// Each further unit through a zone or a node costs more than the last, which evens them out.
// Unlike a greedy search, this finds chains of moves and cannot oscillate.
func assign(nodes []Node, demands []demand) [][]string {
	net := network{out: make([][]int, 1+len(nodes))} // the sink, then the nodes
	for i := range nodes {
		net.connect(1+i, sink, len(demands), 0, costLoad)
	}
	choices := make([]map[string]int, len(demands)) // edges by node ID
	for i, d := range demands {
		source, zones := net.addVertex(), map[string]int{}
		choices[i] = map[string]int{}
		for j, n := range nodes {
			cost, candidate := d.costs[n.ID]
			if !candidate {
				continue
			}
			if _, known := zones[n.Zone]; !known {
				zones[n.Zone] = net.addVertex()
				net.connect(source, zones[n.Zone], d.count, 0, costSameZone)
			}
			to := sink
			if d.isLoad {
				to = 1 + j
			}
			choices[i][n.ID] = net.connect(zones[n.Zone], to, 1, cost, 0)
		}
		for range min(d.count, len(choices[i])) {
			net.augment(source)
		}
	}
	chosen := make([][]string, len(demands))
	for i := range demands {
		for id, e := range choices[i] {
			if net.edges[e].capacity == 0 {
				chosen[i] = append(chosen[i], id)
			}
		}
		slices.Sort(chosen[i])
	}
	return chosen
}

const sink = 0

// network is a residual graph. Edge e^1 is the reverse of edge e.
type network struct {
	out   [][]int // edges by vertex
	edges []edge
}

type edge struct {
	to, capacity int
	cost, step   int64 // of the next unit, and how much more the one after costs
}

func (n *network) addVertex() int {
	n.out = append(n.out, nil)
	return len(n.out) - 1
}

func (n *network) connect(from, to, capacity int, cost, step int64) int {
	e := len(n.edges)
	n.edges = append(n.edges, edge{to, capacity, cost, step}, edge{from, 0, step - cost, step})
	n.out[from], n.out[to] = append(n.out[from], e), append(n.out[to], e^1)
	return e
}

// augment sends one unit to the sink along the cheapest path (Bellman-Ford), which must exist.
func (n *network) augment(source int) {
	cost := slices.Repeat([]int64{math.MaxInt64}, len(n.out))
	via, queued := make([]int, len(n.out)), make([]bool, len(n.out))
	cost[source], queued[sink] = 0, true // no path continues from the sink
	for queue := []int{source}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		queued[from] = false
		for _, i := range n.out[from] {
			if e := &n.edges[i]; e.capacity > 0 && cost[from]+e.cost < cost[e.to] {
				cost[e.to], via[e.to] = cost[from]+e.cost, i
				if !queued[e.to] {
					queue, queued[e.to] = append(queue, e.to), true
				}
			}
		}
	}
	for v := sink; v != source; {
		e, reverse := &n.edges[via[v]], &n.edges[via[v]^1]
		e.capacity, e.cost = e.capacity-1, e.cost+e.step
		reverse.capacity, reverse.cost = reverse.capacity+1, reverse.cost-e.step
		v = reverse.to
	}
}
