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
		jsonLogger(w).Error(err.Error())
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
