package survey

import (
	"log/slog"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/client"
	"coordd/server"
)

const embeddedDepth = 100

// embedded times a pipeline to a node in this process, through each way to reach it.
func embedded(b *runner.B) {
	node, err := server.Start(b.Context(), server.Config{Dir: b.TempDir(), Addr: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)})
	b.Check(err)
	defer node.Close()
	local, err := client.DialLocal(b.Context(), node, client.DialConfig{})
	b.Check(err)
	defer local.Close()
	remote, err := client.Dial(b.Context(), []string{node.Addr()}, client.DialConfig{})
	b.Check(err)
	defer remote.Close()
	plain := redis.NewClient(&redis.Options{Addr: node.Addr()})
	defer plain.Close()

	times := b.Alternate(pipelineMicros(b, local.Pipeline), pipelineMicros(b, remote.Pipeline), pipelineMicros(b, plain.Pipeline))
	b.Text("In an embedded node, %d pipelined SETs take %.0f us through `DialLocal`, %.0f us through `Dial` over TCP, and %.0f us through\n"+
		"plain go-redis over TCP, which sends no ONCE.", embeddedDepth, times[0].Median(), times[1].Median(), times[2].Median())
}

// pipelineMicros returns a turn that measures the mean time of a pipeline.
func pipelineMicros(b *runner.B, newPipeline func() redis.Pipeliner) func() float64 {
	return func() float64 {
		began, pipelines := time.Now(), 0
		for ; time.Since(began) < b.Turn; pipelines++ {
			p := newPipeline()
			for i := range embeddedDepth {
				p.Set(b.Context(), load.Key(i), load.Value, 0)
			}
			_, err := p.Exec(b.Context())
			b.Check(err)
		}
		return float64(time.Since(began).Microseconds()) / float64(pipelines)
	}
}
