package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"coordd/server/standalone"
)

// printError writes the error that ends the command line args.
func printError(w io.Writer, args []string, err error) {
	text := withoutPasswords(err.Error(), args)
	if errors.As(err, new(standalone.JSONError)) || asksForJSON(withCommand(args)) {
		jsonLogger(w).Error(text) // #nosec G706 -- JSON escapes it
	} else {
		fmt.Fprintln(w, "coordd:", text)
	}
}

var urlPassword = regexp.MustCompile(`(://[^\s:/@]*:)\S+@`)

// withoutPasswords hides those of URLs. An error may have quoted an input, or split it at a comma.
func withoutPasswords(text string, args []string) string {
	for _, input := range slices.Concat(args, os.Environ()) {
		_, rest, _ := strings.Cut(input[:max(0, strings.LastIndexByte(input, '@'))], "://")
		user, password, _ := strings.Cut(rest, ":")
		quoted := strings.TrimSuffix(strconv.Quote(password)[1:], `"`)
		first, _, _ := strings.Cut(password, ",")
		for _, shown := range []string{password, quoted, first} {
			if shown != "" {
				text = strings.ReplaceAll(text, "://"+user+":"+shown, "://"+user+":xxxxx")
			}
		}
	}
	return urlPassword.ReplaceAllString(text, "${1}xxxxx@")
}

// asksForJSON finds log-format in a command line that may not parse.
func asksForJSON(args []string) bool {
	format := os.Getenv("COORDD_LOG_FORMAT")
	for i, arg := range args {
		if name, rest := cutFlag(arg); name == "log-format" && rest != "" {
			format = rest[1:]
		} else if name == "log-format" && i+1 < len(args) {
			format = args[i+1]
		}
	}
	return (args[0] == "serve" || args[0] == "local") && strings.EqualFold(format, "json")
}

func jsonLogger(w io.Writer) *slog.Logger { return slog.New(slog.NewJSONHandler(w, nil)) }

// logReady is printTable as one JSON record.
func (o localOptions) logReady(w io.Writer, nodes []localNode, roles, urls []string) {
	rows := make([]map[string]string, len(nodes))
	for i, n := range nodes {
		rows[i] = map[string]string{"name": n.name, "role": roles[i], "addr": n.clientAddr, "peer_addr": n.peerAddr, "dir": n.dir}
		if n.clusterPort > 0 {
			rows[i]["cluster_addr"] = loopbackAddr(n.clusterPort)
		}
		if n.sentinelPort > 0 {
			rows[i]["sentinel_addr"] = loopbackAddr(n.sentinelPort)
		}
	}
	attrs := []any{"process", "coordd local", "nodes", rows, "dashboards", urls}
	if o.tls {
		attrs = append(attrs, "cacert", o.certificate().file)
	}
	jsonLogger(w).Info("ready", attrs...)
}
