package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestRedisCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"redis.conf|--PORT|7000":                "config:redis.conf port:7000",
		"--appendonly|yes|./conf":               "appendonly:yes config:./conf",
		"--save|60|1|--loglevel|warning":        "loglevel:warning save:60 1",
		"--save||--hz|1":                        "hz:1 save:",
		"--save|--hz|1":                         "hz:1 save:",
		`--save ""|--port 1`:                    "port:1 save:",
		"--bind|127.0.0.1|-::1|-port|1":         "bind:127.0.0.1 -::1 port:1",
		"--bind|* -::*":                         "bind:* -::*",
		"--requirepass|--Port 1":                "requirepass:--Port 1",
		"--user|a|>b c|-config|--user|d on ~*":  "user:\"a\" \">b c\" \"-config\"\nd on ~*",
		"--tls-protocols=TLSv1.3|a.conf|--dir=": "config:a.conf dir: tls-protocols:TLSv1.3",
	} {
		if got, err := parseServeFlags(strings.Split(line, "|")); err != nil || fmt.Sprint(got) != "map["+want+"]" {
			t.Errorf("%s: got %v, %v, want %s", line, got, err, want)
		}
	}
}

func TestStartupErrorsAsJSON(t *testing.T) {
	file := func(content string) []string {
		return []string{writeFile(t, "redis.conf", content+"\nlog-format json"), "--dir", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1))}
	}
	for want, args := range map[string][]string{
		"did you mean --appendonly?": {"--apendonly", "yes", "--log-format", "json"},
		"--nodes":                    {"local", "--log-format=json", "--nodes", "0"},
		"2 problems":                 file("replicaof a 1\nnonsense 1"),
		"redis.conf:1: user: rule 2": file("user a on +nonsense"),
		"also defines users":         file("user a on\naclfile users.acl"),
	} {
		err := run(t.Context(), args, io.Discard, io.Discard)
		var out strings.Builder
		printError(&out, args, err)
		if !isUsageError(err) || !json.Valid([]byte(out.String())) || !strings.Contains(out.String(), want) {
			t.Errorf("%q printed %s, want a usage error with %q", args, &out, want)
		}
	}
}
