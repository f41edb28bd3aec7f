package main

import (
	"io"
	"os"

	"golang.org/x/term"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/excerpt"
)

// How much of its beginning a table shows of each payload.
const (
	payloadBytesOnTerminal = 80
	payloadBytesInPipe     = 4096
)

// shortenPayloads replaces the field "item" of rows with what a table on out shows of it.
func shortenPayloads(rows []remote.Row, out io.Writer) {
	head := payloadBytesInPipe
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		head = payloadBytesOnTerminal
	}
	payloads := make([]string, len(rows))
	for i, row := range rows {
		payloads[i] = row.Text("item")
		if row.Number("item-bytes") > int64(len(payloads[i])) { // the server has cut it
			payloads[i] += "..."
		}
	}
	for i, text := range excerpt.Distinct(payloads, head, "...") {
		rows[i].SetText("item", text)
	}
}
