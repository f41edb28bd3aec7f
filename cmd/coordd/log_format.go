package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"coordd/server/standalone"
)

// printError writes the error that ends the command line args.
func printError(w io.Writer, args []string, err error) {
	if errors.As(err, new(standalone.JSONError)) || asksForJSON(withCommand(args)) {
		jsonLogger(w).Error(err.Error()) // #nosec G706 -- JSON escapes it
	} else {
		fmt.Fprintln(w, "coordd:", err)
	}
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
	}
	attrs := []any{"process", "coordd local", "nodes", rows, "dashboards", urls}
	if o.tls {
		attrs = append(attrs, "cacert", o.certificate().file)
	}
	jsonLogger(w).Info("ready", attrs...)
}
