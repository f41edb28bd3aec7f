// Command schedule measures SCHEDULE on three nodes, beside a sorted set that a script polls on Redis.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

type benchmark struct {
	*rounds.Bench
	binary string
}

var parts = map[string]func(*benchmark){"size": (*benchmark).size, "lateness": (*benchmark).lateness, "burst": (*benchmark).burst}

func main() {
	p := cluster.NewProgram("schedule")
	b := &benchmark{Bench: rounds.New(p)}
	flag.StringVar(&b.binary, "coordd", "./coordd", "`path` of the server")
	run := flag.String("run", "lateness,burst,size", "`parts` to run, with commas")
	flag.Parse()
	names := strings.Split(*run, ",")
	if b.Rounds < 1 || slices.ContainsFunc(names, func(name string) bool { return parts[name] == nil }) {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() {
		for _, name := range names {
			parts[name](b)
			fmt.Println()
		}
	})
	if p.Failed() {
		os.Exit(1)
	}
}
