package slow

import (
	"io"
	"net"
	"time"

	"coordd/bench/internal/delay"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
)

// delays are the times of single syncs and round trips, in ms.
type delays struct{ syncs, trips stats.Series }

// probe adds n of each.
func (s *benchmark) probe(b *runner.B, n int, to *delays) {
	to.syncs, to.trips = append(to.syncs, s.timeSyncs(b, n)...), append(to.trips, timeRoundTrips(b, n, &s.link)...)
}

func (s *benchmark) timeSyncs(b *runner.B, n int) (times stats.Series) {
	b.Check(s.disk.Run(func() (err error) {
		times, err = runner.TimeSyncs(s.dir, n)
		return err
	}))
	return times
}

// timeRoundTrips times n exchanges of 64 bytes with a goroutine at the other end of the link.
func timeRoundTrips(b *runner.B, n int, link *delay.Link) (times stats.Series) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	b.Check(err)
	defer ln.Close()
	go func() { // ends when the connection below is closed
		if c, err := ln.Accept(); err == nil {
			defer c.Close()
			_, _ = io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c}) // without splice
		}
	}()
	proxy, err := link.Proxy(ln.Addr().String())
	b.Check(err)
	defer proxy.Close()
	c, err := net.Dial("tcp", proxy.Addr().String())
	b.Check(err)
	defer c.Close()
	message := make([]byte, 64)
	for range n + 1 {
		began := time.Now()
		_, err := c.Write(message)
		b.Check(err)
		_, err = io.ReadFull(c, message)
		b.Check(err)
		times = append(times, stats.Millis(time.Since(began)))
	}
	return times[1:] // the first one waited for the connection
}
