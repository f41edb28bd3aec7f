package metrics

import (
	"cmp"
	"slices"
	"strconv"
	"unicode/utf8"
)

const (
	maxNamed     = 500 // as the help of metrics-queues and metrics-pools says
	maxNameBytes = 256
)

// VisitFunc visits the queues or pools that a setting selects, as commands.Engine.Queues does for one group.
type VisitFunc[T any] func(proceed func() bool, visit func(Named[T])) (complete bool)

// Named is a queue or pool that gets series of its own.
type Named[T any] struct {
	Group, DB int
	Name      string
	Summary   T
}

// labels has the name under the label kind.
func (n Named[T]) labels(kind string, more ...string) []string {
	return slices.Concat(groupLabel(n.Group), []string{"db", strconv.Itoa(n.DB), kind, n.Name}, more)
}

// selection is the result of one count. If there are too many it has the first by name, so that the series are stable.
type selection[T any] struct {
	named   []Named[T]
	omitted int
}

func (s *selection[T]) add(n Named[T]) {
	if len(n.Name) > maxNameBytes || !utf8.ValidString(n.Name) {
		s.omitted++
		return
	}
	at, found := slices.BinarySearchFunc(s.named, n, func(a, b Named[T]) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.DB, b.DB))
	})
	if found { // it has moved during the count
		return
	}
	s.named = slices.Insert(s.named, at, n)
	if len(s.named) > maxNamed {
		s.named = s.named[:maxNamed]
		s.omitted++
	}
}
