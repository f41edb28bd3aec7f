package isolation

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

func keptByTheNode() []mistake {
	return []mistake{
		{"a script of 7 MB, then a restart", 64, nil, func(o *offender) {
			o.send(command("EVAL", strings.Repeat("redis.call('SET','k',123)\n", 270_000), "0"))
			o.restart = true
		}},
		{"a string of 208 MB, then a restart", 256, nil, func(o *offender) {
			o.send(repeated(52, "APPEND", "filter", megabytes(4)).then(command("SAVE")))
			o.restart = true
		}},
	}
}

func backlogs() []mistake {
	return []mistake{
		{"ZREMRANGEBYSCORE of 2.9 million members", 512, func(o *offender) {
			o.send(each(3*million, func(i int) []string { return []string{"ZADD", "seen", strconv.Itoa(i), strconv.Itoa(i)} }))
		}, func(o *offender) { o.send(command("ZREMRANGEBYSCORE", "seen", "-inf", "(2900000")) }},
		{"a script that deletes a million keys", 512, storeKeys, func(o *offender) {
			o.send(command("EVAL", "for i = 0, 999999 do local k = 'key:' .. i redis.call('EXISTS', k) redis.call('DEL', k, k .. ':logs') end", "0"))
		}},
		expiring("a million keys expire at once", func(i int, at string) []string { return []string{"SET", fmt.Sprint("key:", i), "1", "PXAT", at} }),
	}
}

// backlogsWithoutRedis use features that Redis 7.2 lacks.
func backlogsWithoutRedis() []mistake {
	return []mistake{
		expiring("a million fields expire at once", func(i int, at string) []string {
			return []string{"HSETEX", "hash", "PXAT", at, "FIELDS", "1", strconv.Itoa(i), "1"}
		}),
		{"300 SKIPIFPENDING entries behind a million jobs", 256, func(o *offender) {
			o.send(each(300, func(i int) []string {
				return []string{"SCHEDULE", "jobs", fmt.Sprint("sync:", i), "DELAY", "0", "EVERY", "2000", "SKIPIFPENDING"}
			}))
			o.send(each(million, func(i int) []string { return []string{"LPUSH", "jobs", fmt.Sprint("job:", i)} }))
		}, func(o *offender) {
			o.send(command("SCHEDULE", "other", "reminder", "DELAY", "4000").then(command("BRPOP", "other", "5")))
		}},
		{"4 requests for /api/targets with 100,000 pools", 64, func(o *offender) {
			o.send(each(100_000, func(i int) []string { return []string{"SADD", fmt.Sprint("svc:", i), "192.0.2.1:80"} }))
		}, func(o *offender) { o.get(4, "/api/targets") }},
		{"20 dashboard pages of 250,000 scheduled items", 256, func(o *offender) {
			o.send(each(250_000, func(i int) []string { return []string{"SCHEDULE", "q", "item", "DELAY", strconv.Itoa(million + i)} }))
		}, func(o *offender) { o.get(20, "/api/scheduled?id=cQ") }},
	}
}

// expiring stores a million of something with one deadline, and lets it pass.
func expiring(name string, store func(i int, at string) []string) mistake {
	var at time.Time
	return mistake{name, 256, func(o *offender) {
		at = time.Now().Add(25 * time.Second)
		o.send(each(million, func(i int) []string { return store(i, strconv.FormatInt(at.UnixMilli(), 10)) }))
		time.Sleep(time.Until(at) - 2*time.Second)
	}, func(*offender) { time.Sleep(time.Until(at) + 4*time.Second) }}
}

// get requests a path of the HTTP port several times at once. Redis has none.
func (o *offender) get(times int, path string) {
	done := make(chan string)
	for i := 0; i < times && !o.redis; i++ {
		go func() {
			r, err := http.Get("http://" + o.httpAddr + path)
			if err != nil {
				done <- "no reply"
				return
			}
			defer r.Body.Close()
			_, _ = io.Copy(io.Discard, r.Body) // the status is the result
			done <- "status " + strconv.Itoa(r.StatusCode)
		}()
	}
	for i := 0; i < times && !o.redis; i++ {
		o.seen[<-done] = true
	}
}
