package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strconv"
)

// reportRemoval times the removal of a range, which cannot be repeated on the same data as the other cases are.
func reportRemoval(w io.Writer, size int, redis system) error {
	fmt.Fprintf(w, "\n| ZREMRANGEBYSCORE of %d members removes | coordd ms | Redis ms |\n|---|---|---|\n", size)
	for _, percent := range []int{1, 3, 50, 97} {
		fmt.Fprintf(w, "| %d%% |", percent)
		for _, run := range []system{newEngine(), redis} {
			if err := fill(run, dataSet{fill: "ZADD k $i m$i"}, size, rand.New(rand.NewPCG(1, 1))); err != nil {
				return err
			}
			runtime.GC()
			took, err := run([][]string{{"ZREMRANGEBYSCORE", "k", "-inf", strconv.Itoa(size / 100 * percent)}})
			if err != nil {
				return err
			}
			fmt.Fprintf(w, " %.1f |", took.Seconds()*1000)
		}
		fmt.Fprintln(w)
	}
	return nil
}
