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
	before string   // another binary, or ""
	coordd []string // the nodes' addresses
}

var parts = map[string]func(*benchmark){
	"single": (*benchmark).singleKey, "multi": (*benchmark).multi, "transfers": (*benchmark).transfers, "commands": (*benchmark).commands,
}

func main() {
	p := cluster.NewProgram("crossgroup")
	b := &benchmark{Bench: rounds.New(p)}
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	run := flag.String("run", "single,multi,transfers,commands", "`parts` to run, with commas")
	flag.StringVar(&b.before, "before", "", "`path` of another server binary, for the part single")
	flag.Parse()
	names := strings.Split(*run, ",")
	if b.Rounds < 1 || slices.ContainsFunc(names, func(name string) bool { return parts[name] == nil }) {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() {
		b.coordd = b.start(*binary)
		for _, name := range names {
			parts[name](b)
			fmt.Println()
		}
	})
	if p.Failed() {
		os.Exit(1)
	}
}

func (b *benchmark) start(binary string) []string {
	return b.StartCoordd(binary, "--groups", strconv.Itoa(groups))
}
