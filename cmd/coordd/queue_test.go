package main

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/server"
	"coordd/server/servertest"
)

type cliRig struct {
	t       *testing.T
	command string // the first argument of each run
	addr    string
	db      *redis.Client
}

func newCLIRig(t *testing.T, command string, settings map[string]string) cliRig {
	node := servertest.Start(t, func(c *server.Config) { c.Settings = settings })
	db := redis.NewClient(&redis.Options{Addr: node.Addr(), DB: 2})
	t.Cleanup(func() { db.Close() })
	return cliRig{t, command, node.Addr(), db}
}

func (r cliRig) do(args ...any) any {
	r.t.Helper()
	reply, err := r.db.Do(r.t.Context(), args...).Result()
	if err != nil {
		r.t.Fatalf("%.3v: %v", args, err)
	}
	return reply
}

// reserve pushes an item to the queue "mail", and returns its ticket.
func (r cliRig) reserve(item string) any {
	r.do("RPUSH", "mail", item)
	return r.do("RESERVE", "mail", "host:1", "PX", 600_000).([]any)[0]
}

// run returns the output and the error of the command, which gets an answer as its input.
func (r cliRig) run(line, answer string) string {
	var out strings.Builder
	root := rootCommand(&out, io.Discard)
	root.SetIn(strings.NewReader(answer))
	root.SetArgs(append(strings.Fields(r.command+" "+line), "--addr", r.addr, "--db", "2"))
	if err := root.ExecuteContext(r.t.Context()); err != nil {
		fmt.Fprintf(&out, "exit %d: %v", exitStatusOf(err), err)
	}
	return out.String()
}

func (r cliRig) expect(line, answer, pattern string) {
	r.t.Helper()
	if got := r.run(line, answer); !regexp.MustCompile(pattern).MatchString(got) {
		r.t.Errorf("coordd %s %s: got\n%s\nwant %s", r.command, line, got, pattern)
	}
}

func TestQueueListings(t *testing.T) {
	r := newCLIRig(t, "queue", map[string]string{"groups": "3"})
	for range 3 {
		r.do("ACK", "mail", r.reserve("done"))
	}
	r.reserve("running")
	r.do("NACK", "mail", r.reserve("later"), "DELAY", 600_000, "ERROR", "timed out")
	r.do("DEADLETTER", "mail", r.reserve("bad\xff"), "ERROR", "\x1b[2Jtwo\nlines")
	r.do("SCHEDULE", "reports", "daily", "DELAY", 0, "EVERY", 600_000, "ID", "r")
	const time = `20\d\d-\S+`
	for line, pattern := range map[string]string{
		"list":                        `^QUEUE .* PAUSE\nreports +1 +0 +0 +1 +0 +- +no +0 +0 +0 +\d+s +- +-\nmail +0 +1 +1 +0 +1 +\d+s +no +3 +2 +1 +- +- +-\n$`,
		"list --match m* --json":      `(?s)^\[\s*\{[^{]*"dead_list": "\{mail\}:dead",[^{]*\]\n$`,
		"jobs mail":                   `\n\d+ +reserved +host:1 +\d+s +\S+ +1 +\w{28} +running\n\d+ +delayed .* later\n$`,
		"failures mail":               `(?s)bad.*` + time + ` +host:1 +1 +\w{28} +later +timed out\n$`,
		"failures mail --limit 1":     `^[^\n]*\n[^\n]*bad[^\n]*\n$`,
		"dead mail":                   regexp.QuoteMeta(`"bad\xff"  "\x1b[2Jtwo\nlines"`),
		"dead mail --json":            `"item_base64": "YmFk/w=="`,
		"dead reports --json":         `^\[\]\n$`,
		"schedules reports":           `\nr +every 10m0s +` + time + ` +` + time + ` +0 +daily\n$`,
		"jobs":                        `^exit 2: jobs needs a QUEUE`,
		"list mail":                   `^exit 2: unexpected argument`,
		"retry mail":                  `^exit 2: .*exactly one of`,
		"retry mail 1 --dead":         `^exit 2: .*exactly one of`,
		"retry mail later":            `^exit 2: .*--item takes a payload`,
		"retry mail 99999":            `^exit 1: mail has no job with the ticket 99999$`,
		"discard mail --item x --yes": `^exit 1: mail has no dead letter "x"`,
	} {
		r.expect(line, "", pattern)
	}
}

func TestQueueRetryAndDiscard(t *testing.T) {
	r := newCLIRig(t, "queue", nil)
	dead, delayed := r.reserve("dead"), r.reserve("delayed")
	r.do("DEADLETTER", "mail", dead)
	r.do("NACK", "mail", delayed, "DELAY", 600_000)
	r.expect(fmt.Sprint("retry mail ", dead), "", `^retried 1 `)
	r.expect(fmt.Sprint("discard mail ", delayed), "y\n", `^discarded 1 `)
	r.expect("list", "", `mail +1 +0 +0 +0 +0 `)

	const many = 2*jobsPerCall + 1
	const fill = `for i = 1, ARGV[1] do
		redis.call('LPUSH', KEYS[2], i)
		redis.call('RPUSH', KEYS[1], i)
		redis.call('NACK', KEYS[1], redis.call('RESERVE', KEYS[1], 'w', 'PX', 600000)[1], 'DELAY', 600000)
	end return 1`
	r.do("EVAL", fill, 2, "mail", "{mail}:dead", many)
	r.expect("discard mail --dead", "", `^exit 1: not confirmed`)
	r.expect("discard mail --delayed", "n\n", `^exit 1: not confirmed`)
	r.expect("retry mail --dead", "", fmt.Sprint("^retried ", many, " dead letters"))
	r.expect("retry mail --dead", "", "^retried 0 dead letters")
	var result map[string]int
	if err := json.Unmarshal([]byte(r.run("discard mail --delayed --yes --json", "")), &result); err != nil || result["discarded"] != many {
		t.Errorf("got %v, %v", result, err)
	}
	r.expect("list", "", fmt.Sprint("mail +", many+1, " +0 +0 +0 +0 "))
}

func TestQueueListsReadyJobs(t *testing.T) {
	r := newCLIRig(t, "queue", nil)
	for i := range 200 {
		r.do("LPUSH", "mail", fmt.Sprint("job/", i+1))
	}
	r.expect("ready mail --limit 2", "", `^POSITION +ITEM\n1 +job/1\n2 +job/2\n$`)
	r.expect("ready mail --match *00", "", `^POSITION +ITEM\n100 +job/100\n200 +job/200\n$`)
	r.expect("ready mail --match */101 --json", "", `^\[\s*\{\s*"item": "job/101",\s*"position": 101\s*\}\s*\]`)
	r.expect("ready mail --match none --json", "", `^\[\]\n$`)
	r.do("LPUSH", "blank", "")
	r.expect("ready blank --json", "", `"item": ""`)
}

func TestQueueTablesTellJobsApart(t *testing.T) {
	r := newCLIRig(t, "queue", nil)
	padding := strings.Repeat("x", 2*payloadBytesInPipe)
	for _, order := range []string{"4711", "4712"} {
		job := `{"before": "` + padding + `", "order": ` + order + `, "after": "` + padding + `"}`
		r.reserve(job)
		r.do("DEADLETTER", "mail", r.reserve(job))
		r.do("LPUSH", "other", job)
		r.do("SCHEDULE", "mail", job, "DELAY", 600_000)
	}
	for _, line := range []string{"jobs mail", "dead mail", "ready other", "schedules mail"} {
		r.expect(line, "", `x\.\.\.x+", "order": 4711, "after": "x+\.\.\.`)
		r.expect(line, "", `"order": 4712`)
	}
	r.expect("failures mail", "", ` \{"before": "x{244}\.\.\. `)
}

func TestQueueDiscardsAllThatItLists(t *testing.T) {
	for _, hasOtherType := range []bool{false, true} {
		r := newCLIRig(t, "queue", nil)
		reserved, delayed, dead := r.reserve("a"), r.reserve("b"), r.reserve("c")
		r.do("NACK", "mail", delayed, "DELAY", 600_000)
		r.do("NACK", "mail", r.reserve("d"), "DELAY", 600_000)
		r.do("DEADLETTER", "mail", dead)
		r.do("LPUSH", "{mail}:dead", "e", "f", "\x00\xff")
		r.do("SCHEDULE", "mail", "g", "DELAY", 600_000, "ID", reserved)
		if hasOtherType {
			r.do("SET", "mail", "text")
		}
		for _, selection := range []any{reserved, delayed, dead, "--item e", "--item-base64 AP8=", "--dead", "--delayed"} {
			r.expect(fmt.Sprint("discard mail --yes ", selection), "", `^discarded 1 `)
		}
		r.expect(fmt.Sprint("discard mail --yes ", reserved), "", `^exit 1: mail has no .*--schedule takes the ID`)
		r.expect(fmt.Sprint("discard mail --yes --schedule ", reserved), "", `^discarded 1 schedule`)
		r.expect("list", "", `mail +0 +0 +0 +0 +0 +\S+ +no +0 `)
	}
}

func TestQueueDiscardsOneReadyJob(t *testing.T) {
	r := newCLIRig(t, "queue", nil)
	r.do("LPUSH", "mail", "a", "b", "a")
	r.expect("discard mail --ready --yes", "", `^exit 2: --ready needs`)
	r.expect("discard mail --ready --item-base64 ? --yes", "", `^exit 2: --item-base64: illegal`)
	r.expect("discard mail --item a --yes", "", `^exit 1: mail has no dead letter "a"`)
	r.expect("discard mail --ready --item a", "n\n", `^exit 1: not confirmed`)
	r.expect("discard mail --ready --item a", "y\n", `^discarded 1 ready job "a"`)
	r.expect("ready mail", "", `\n1 +b\n2 +a\n$`)
}

func TestQueueRetryTakesBackAReservedJob(t *testing.T) {
	r := newCLIRig(t, "queue", nil)
	r.expect(fmt.Sprint("retry mail ", r.reserve("a")), "", `^retried 1 `)
	if tries := r.do("RESERVE", "mail", "host:2", "PX", 600_000).([]any)[2]; tries != int64(1) {
		t.Errorf("the next delivery is try %v", tries)
	}
}

func TestQueuePauseAndResume(t *testing.T) {
	r := newCLIRig(t, "queue", map[string]string{"groups": "3"})
	r.reserve("a")
	r.do("LPUSH", "plain", "a")
	for _, step := range [][2]string{
		{"pause mial", `^exit 1: database 2 has no queue mial`},
		{"pause m*", `^exit 1: database 2 has no queue m\*`},
		{"resume mial", `^exit 1: database 2 has no queue mial`},
		{"pause", `^exit 2: pause needs a QUEUE`},
		{"resume mail", `^mail was not paused\n$`},
		{"pause mail", `^paused mail\n$`},
		{"pause mail", `^mail was already paused\n$`},
		{"list", `^QUEUE.*\nmail .* yes .*\n$`},
		{"resume mail", `^resumed mail\n$`},
		{"list", `\nmail .* no `},
		{"pause mail --for 0s", `^exit 2: --for`},
		{"pause mail --reason outage --for 1h", `^paused mail\n$`},
		{"list", `\nmail .* yes .* since 20\S+, until 20\S+, outage\n`},
		{"pause plain --json", `"changed": true,\s*"paused": true`},
	} {
		r.expect(step[0], "", step[1])
	}
}

func TestQueueFind(t *testing.T) {
	r := newCLIRig(t, "queue", map[string]string{"groups": "3"})
	r.do("QUEUEPUSHNX", "orders", "order-7", "two\nlines")
	r.expect("find orders order-7", "", `^ID: +order-7\nstate: +ready\nenqueued: +20\S+\nposition: +1\nitem: +"two\\nlines"\n$`)
	r.do("DEADLETTER", "orders", r.do("RESERVE", "orders", "host:1", "PX", 600_000).([]any)[0], "ERROR", "declined")
	r.expect("find orders order-7", "", `(?s)state: +dead\n.*ticket: +\d+\nworker: +host:1\ntries: +1\nlast error: +declined\n`)
	r.expect("retry orders --dead", "", `^retried 1 `)
	r.do("ACK", "orders", r.do("RESERVE", "orders", "host:1", "PX", 600_000).([]any)[0])
	r.expect("find orders order-7", "", `state: +finished\nenqueued: +20\S+\nfinished: +20\S+\n$`)
	r.expect("find orders order-7 --json", "", `"state": "finished"`)
	r.expect("find orders order-8", "", `^exit 1: orders has no job with the ID order-8`)
	r.expect("find orders", "", `^exit 2: find needs a QUEUE and a`)
}

func TestQueueLimit(t *testing.T) {
	r := newCLIRig(t, "queue", map[string]string{"groups": "3"})
	r.do("LPUSH", "sms", "a")
	for _, step := range [][2]string{
		{"limit smss --rate 5", `^exit 1: database 2 has no queue smss`},
		{"limit sms", `^exit 2: limit needs --rate or --concurrency`},
		{"limit sms --per 1m --concurrency 1", `^exit 2: --per needs --rate`},
		{"limit sms --rate 5 --per 0s", `^exit 2: --per: 0s`},
		{"limit sms --rate 5", `^sms is limited to 5 per 1s\n$`},
		{"limit sms --concurrency 2", `^sms is limited to 5 per 1s, 2 at once\n$`},
		{"list", `\nsms .* 5 per 1s, 2 at once `},
		{"limit sms --rate 9 --per 1m --json", `"concurrency": 2,\s*"rate": 9,\s*"rate_period": 60000`},
		{"limit sms --rate 0 --concurrency 0", `^sms has no limits\n$`},
	} {
		r.expect(step[0], "", step[1])
	}
}
