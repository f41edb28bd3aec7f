package stats

import (
	"fmt"
	"testing"
)

func TestSeries(t *testing.T) {
	var thousand Series
	for i := range 1000 {
		thousand = append(thousand, float64(1000-i))
	}
	for got, want := range map[string]string{
		Series{}.WithSpread("%.0f"):                          "NaN",
		Series{4}.WithRange("%.0f"):                          "4",
		Series{10, 2, 4, 6}.WithSpread("%.0f"):               "5 (160 %)",
		Series{5, 1, 3}.WithRange("%.0f"):                    "3 (1 to 5)",
		thousand.Percentiles("%.0f", " ", 0, 50, 99.9, 100):  "1 500 999 1000",
		fmt.Sprint(thousand.Median(), thousand[0]):           "500.5 1000", // it is not sorted in place
		fmt.Sprint(Series{}.Percentile(50), Series{}.Mean()): "NaN NaN",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
