// Command crossgroup measures commands whose keys are in several groups, on three nodes with six
// groups, and what their support costs the commands on one key.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

const groups = 6

type benchmark struct {
	*rounds.Bench
	coordd, oneGroup []string // the addresses of two clusters
}

var parts = map[string]func(*benchmark){
	"pipelines": (*benchmark).pipelines, "entries": (*benchmark).entries, "scripts": (*benchmark).scripts, "bullmq": (*benchmark).bullMQ,
	"multi": (*benchmark).multi, "transfers": (*benchmark).transfers, "commands": (*benchmark).commands,
}

func main() {
	p := cluster.NewProgram("crossgroup")
	b := &benchmark{Bench: rounds.New(p)}
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	run := flag.String("run", "pipelines,entries,multi,transfers,commands,scripts,bullmq", "`parts` to run, with commas")
	before := flag.String("before", "", "`path` of another build, to compare with instead")
	flag.Parse()
	names := strings.Split(*run, ",")
	if b.Rounds < 1 || slices.ContainsFunc(names, func(name string) bool { return parts[name] == nil }) {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() {
		if b.coordd = b.StartCoordd(*binary, "--groups", strconv.Itoa(groups)); *before != "" {
			b.compare(b.StartCoordd(*before, "--groups", strconv.Itoa(groups)))
			return
		}
		b.oneGroup = b.StartCoordd(*binary)
		for _, name := range names {
			parts[name](b)
			fmt.Println()
		}
	})
	if p.Failed() {
		os.Exit(1)
	}
}
