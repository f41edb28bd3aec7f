package main

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/server"
)

// BenchmarkEmbeddedStart measures the time from server.Start on an empty directory to
// the first acknowledged write over TCP.
func BenchmarkEmbeddedStart(b *testing.B) {
	var millis []float64
	for b.Loop() {
		dir, began := b.TempDir(), time.Now()
		srv, err := server.Start(b.Context(), server.Config{Dir: dir, Addr: "127.0.0.1:0"})
		if err != nil {
			b.Fatal(err)
		}
		db := redis.NewClient(&redis.Options{Addr: srv.Addr()})
		err = db.Set(b.Context(), "k", "v", 0).Err()
		millis = append(millis, time.Since(began).Seconds()*1000)
		b.StopTimer()
		if err := errors.Join(err, db.Close(), srv.Close()); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
	slices.Sort(millis)
	b.ReportMetric(millis[len(millis)/2], "p50-ms")
	b.ReportMetric(slices.Max(millis), "max-ms")
}
