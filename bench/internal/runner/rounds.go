package runner

import "coordd/bench/internal/stats"

// Repeat takes each turn once in a round, so that a change of the machine's speed affects all alike.
// The first place rotates. It returns the results by turn and round, once done accepts them.
func Repeat[M any](turns []func() M, done func(rounds int, all [][]M) bool) [][]M {
	all := make([][]M, len(turns))
	for round := 0; !done(round, all); round++ {
		for place := range turns {
			i := (round + place) % len(turns)
			all[i] = append(all[i], turns[i]())
		}
	}
	return all
}

// Rounds is Repeat for the number of rounds that -rounds sets.
func Rounds[M any](b *B, turns ...func() M) [][]M {
	return Repeat(turns, func(rounds int, _ [][]M) bool { return rounds >= b.Rule.Min })
}

// Alternate is Repeat until the ratio of each figure to the first is precise, or -max-rounds is reached.
func (b *B) Alternate(turns ...func() float64) (series []stats.Series) {
	all := Repeat(turns, func(rounds int, all [][]float64) bool {
		var ratios []stats.Ratio
		for _, figures := range all {
			ratios = append(ratios, stats.Series(figures).Over(all[0]))
		}
		return b.Rule.Done(rounds, ratios)
	})
	for _, figures := range all {
		series = append(series, figures)
	}
	return series
}
