// Package survey compares the CPU time of coordd and Redis over all families of commands.
package survey

import (
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	clients = 4
	depth   = 64 // operations in a pipeline
)

const method = `The CPU time of one node of coordd and of one Redis with appendfsync always, in microseconds for each operation.
%d clients send pipelines of %d operations, in turns of %s. An operation is all the commands that its row names. An import counts
the time of the command and the node for each key, beside that of a Redis that loads the file at its start.`

// Suite returns the survey.
func Suite() runner.Suite {
	return runner.Suite{
		Name: "survey", About: "the CPU time of every family of commands, beside Redis", Page: runner.CostsPage,
		Rounds: 3, Turn: 150 * time.Millisecond, Run: run,
	}
}

func run(b *runner.B) {
	coordd, redis := system.Coordd(1).Start(b).Leader(), system.Redis(0).Start(b).Leader()
	b.Section("Survey of commands", b.RedisVersion(b.Redis))
	b.Text(method, clients, depth, b.Turn)
	b.Table(2, "family | work | coordd | Redis | ratio")
	var ratios stats.Series
	row := func(b *runner.B, family, work string, ours, theirs func() float64) {
		times := runner.Rounds(b, ours, theirs)
		coordd, redis := stats.Series(times[0]).Median(), stats.Series(times[1]).Median()
		b.Row("%s | %s | %.2f | %.2f | %.1f", family, work, coordd, redis, coordd/redis)
		ratios = append(ratios, coordd/redis)
	}
	for _, f := range families() {
		for _, s := range f.shapes {
			b.Run(f.name+": "+s.name, func(b *runner.B) { row(b, f.name, s.name, s.prepare(b, coordd), s.prepare(b, redis)) })
		}
	}
	b.Run("import", func(b *runner.B) {
		ours, theirs := prepareImport(b, coordd)
		row(b, "import", "a million strings", ours, theirs)
	})
	b.Text("The median ratio is %.1f.", ratios.Median())
	b.Run("embedded", embedded)
}

// prepare replaces a server's data, and returns a turn that measures the CPU time of an operation.
func (s shape) prepare(b *runner.B, server *system.Node) func() float64 {
	setup := [][]string{{"FLUSHALL"}}
	for _, script := range scripts {
		setup = append(setup, script.Load())
	}
	for number := range s.count {
		setup = append(setup, commands(s.fill, number)...)
	}
	load.Prepare(b, server.Addr, setup...)
	operations := make([][][]string, s.count)
	for number := range operations {
		operations[number] = commands(s.work, number)
	}
	work := load.Work{Depth: depth, Open: func(c *load.Conn, _ int) load.Op {
		return func(n int) {
			var pipeline [][]string
			for i := range depth {
				pipeline = append(pipeline, operations[(n*depth+i)%s.count]...)
			}
			c.Send(pipeline...)
			for range pipeline {
				c.Receive()
			}
		}
	}}
	return func() float64 {
		before := server.CPUMicros()
		sample := work.Run(b, server.Addrs(), clients, load.For(b.Turn))
		return (server.CPUMicros() - before) / float64(sample.Operations)
	}
}
