package costs

import (
	"testing"

	"coordd/bench/internal/runner"
)

func TestCasesRunWithoutErrors(t *testing.T) {
	if _, failures := runner.Try(t.Context(), runner.Options{Short: true}, func(b *runner.B) {
		sets, err := parseCases(casesText)
		b.Check(err)
		for _, set := range sets {
			timeCases(b, coorddEngine(b), set, 20, make([][]float64, len(set.cases)))
		}
	}); failures != "" {
		t.Error(failures)
	}
}
