package listappend

// components finds the strongly connected components of more than one
// transaction (Tarjan's algorithm, with a stack of its own in place of
// recursion), among some transactions and along some dependencies.
func (g graph) components(among []int, along dependency) [][]int {
	f := &finder{g: g, along: along, state: make(map[int]*visit, len(among))}
	for _, t := range among {
		f.state[t] = &visit{}
	}
	for _, t := range among {
		if f.state[t].number == 0 {
			f.walk(t)
		}
	}
	return f.found
}

// A visit is the state of one transaction in the search.
type visit struct {
	number, low int // number is 0 before it is visited
	next        int // the edge to look at next
	open        bool
}

type finder struct {
	g     graph
	along dependency
	state map[int]*visit
	count int
	open  []int
	found [][]int
}

func (f *finder) enter(t int) *visit {
	v := f.state[t]
	f.count++
	v.number, v.low, v.open = f.count, f.count, true
	f.open = append(f.open, t)
	return v
}

// walk visits all that can be reached from root.
func (f *finder) walk(root int) {
	f.enter(root)
	for path := []int{root}; len(path) > 0; {
		t := path[len(path)-1]
		v := f.state[t]
		if v.next == len(f.g[t]) {
			path = path[:len(path)-1]
			if len(path) > 0 {
				before := f.state[path[len(path)-1]]
				before.low = min(before.low, v.low)
			}
			f.leave(t, v)
			continue
		}
		e := f.g[t][v.next]
		v.next++
		switch to := f.state[e.to]; {
		case e.why&f.along == 0 || to == nil:
		case to.number == 0:
			f.enter(e.to)
			path = append(path, e.to)
		case to.open:
			v.low = min(v.low, to.number)
		}
	}
}

// leave closes a component when t is the first of it.
func (f *finder) leave(t int, v *visit) {
	if v.low != v.number {
		return
	}
	for i := len(f.open) - 1; ; i-- {
		o := f.open[i]
		f.state[o].open = false
		if o == t {
			if component := append([]int(nil), f.open[i:]...); len(component) > 1 {
				f.found = append(f.found, component)
			}
			f.open = f.open[:i]
			return
		}
	}
}
