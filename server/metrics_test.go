package server_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
)

func TestMetricsValues(t *testing.T) {
	short.Keep(t)
	cfg := server.Config{HTTPAddr: anyPort, Dir: t.TempDir()}
	srv := start(t, cfg)
	db := dial(t, srv)
	for _, line := range []string{
		"LOCK secret a 3600000 SHARED", "LOCK secret b 3600000 SHARED", "SADD secret-set a", "LPUSH secret-list a",
		"ZADD secret-pool 1 a 1 b 1 c 1 d", "PICKMARK secret-pool a DOWN", "PICKMARK secret-pool a DOWN PX 3600000",
		"PICKMARK secret-pool b DOWN", "PICKMARK secret-pool b UP", "PICKMARK secret-pool c DOWN", "ZREM secret-pool c",
		"PICK secret-pool LEAST PX 3600000",
		"LPUSH secret-jobs 1 2 3 4 5 6", "RESERVE secret-jobs w PX 1 MAXTRIES 1", "RESERVE secret-jobs w PX 3600000 COUNT 2",
		"LEASE GRANT 3600000", "CHANGES KEY secret-key FROM $", "SET secret-key v",
	} {
		must(t, runLine(db, line).Err())
	}
	pipe := db.Pipeline()
	for i := range 1000 { // several pages, mostly in compact form
		pipe.Do(t.Context(), "LOCK", fmt.Sprint("secret", i), "a", 3600000)
	}
	_, err := pipe.Exec(t.Context())
	must(t, err)
	runLine(db, "INCR secret")
	runLine(db, "secret")
	db.Eval(t.Context(), `return redis.error_reply("secret\255 text")`, nil)
	go runLine(db, "LOCK secret c 1000 WAIT 3600000")

	expect := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			awaitPage(t, srv, "/metrics", "\ncoordd_"+line+"\n")
		}
	}
	stored := []string{
		`locks{group="1"} 1001`, `lock_holders{group="1"} 1002`, `queues{group="1"} 1`, `queue_items{group="1",state="ready"} 3`,
		`queue_items{group="1",state="reserved"} 2`, `queue_items{group="1",state="dead"} 1`, `pools{group="1"} 1`,
		`pool_members{group="1",state="down"} 1`, `pool_members{group="1",state="up"} 2`, `pool_tickets{group="1"} 1`,
		`leases{group="1"} 1`, `watches{group="1"} 1`, `changes_history_bytes{group="1"} 115`,
	}
	expect(stored...)
	expect(`lock_waiters{group="1"} 1`, `clients_blocked 1`, `raft_is_leader{group="1"} 1`, `commands_total{command="pickmark"} 5`,
		`command_errors_total{command="incr"} 1`, `command_duration_seconds_bucket{command="pickmark",le="17.179869184"} 5`,
		`error_replies_total{code="WRONGTYPE"} 1`, `error_replies_total{code="other"} 1`, `backup_last_success_timestamp_seconds 0`)
	must(t, runLine(db, "SAVE").Err())
	page := httpCall{url: "http://" + srv.HTTPAddr() + "/metrics"}.do()
	for _, unwanted := range []string{"secret", `_duration_seconds_count{group="1"} 0`} {
		if strings.Contains(page, unwanted) {
			t.Errorf("the metrics contain %q", unwanted)
		}
	}

	must(t, srv.Close())
	srv = start(t, cfg)
	expect(stored...)
}

func TestMetricsNameTheSelectedQueues(t *testing.T) {
	short.Keep(t)
	srv := start(t, server.Config{HTTPAddr: anyPort, Ephemeral: true, Settings: map[string]string{"metrics-queues": "mail*", "groups": "2"}})
	db := dial(t, srv)
	for _, line := range []string{
		"LPUSH mail a", "RESERVE mail w PX 1 MAXTRIES 1", "LPUSH secret a", "RESERVE secret w PX 1",
		"DEBUG FAST-FORWARD 1260000", "LPUSH mail b c",
	} {
		must(t, runLine(db, line).Err())
	}
	const labels = `{db="0",group="\d",queue="mail"`
	expect := func(patterns ...string) {
		t.Helper()
		for _, pattern := range patterns {
			testwait.Until(t, pattern, func() bool {
				page := httpCall{url: "http://" + srv.HTTPAddr() + "/metrics"}.do()
				return regexp.MustCompile("\ncoordd_"+pattern+"\n").MatchString(page) && !strings.Contains(page, "secret")
			})
		}
	}
	expect(`named_queue_items`+labels+`,state="ready"} 2`, `named_queue_without_workers`+labels+`} 1`, `queues_without_workers\S+ [12]`,
		`named_queue_idle_seconds`+labels+`} 1\d\d\d\S*`, `named_queue_last_dead_letter_timestamp_seconds`+labels+`} [1-9]\S+`)

	must(t, runLine(db, "QUEUEPUSH mail old").Err())
	must(t, runLine(db, "DEBUG FAST-FORWARD 3000000").Err())
	expect(`named_queue_oldest_ready_seconds`+labels+`} 3\d\d\d\S*`, `queue_oldest_ready_seconds\S+ [34]\d\d\d\S*`)

	must(t, runLine(db, "QUEUEPAUSE mail").Err())
	expect(`named_queue_paused`+labels+`} 1`, `named_queue_without_workers`+labels+`} 0`, `named_queue_oldest_ready_seconds`+labels+`} 0`)
	must(t, runLine(db, "LPOP mail").Err())
	must(t, runLine(db, "QUEUERESUME mail").Err())
	const settle = `local function reserve() return redis.call('RESERVE', 'mail', 'w', 'PX', 60000)[1] end
		redis.call('LPUSH', 'mail', 'd', 'e', 'f')
		redis.call('NACK', 'mail', reserve())
		for _ = 1, 3 do redis.call('ACK', 'mail', reserve()) end
		return 1`
	must(t, db.Eval(t.Context(), settle, []string{"mail"}).Err())
	expect(`named_queue_paused`+labels+`} 0`, `named_queue_finished_total`+labels+`} 3`, `named_queue_failed_total`+labels+`} 2`,
		`named_queue_dead_lettered_total`+labels+`} 1`)

	for i := range 502 {
		runLine(db, fmt.Sprint("RESERVE mail", i, " w PX 1"))
	}
	must(t, runLine(db, "RESERVE mail w PX 3600000").Err())
	expect(`named_queue_without_workers`+labels+`} 0`, `named_queues_omitted 3`)
}
