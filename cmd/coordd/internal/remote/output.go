package remote

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"golang.org/x/term"
)

// Printable returns s, quoted if it holds anything that a terminal would not show as text.
func Printable(s string) string {
	if utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return s
	}
	return strconv.Quote(s)
}

// TextOrBytes returns s as bytes if a JSON string cannot hold it.
func TextOrBytes(s *string) (*string, []byte) {
	if s == nil || utf8.ValidString(*s) {
		return s, nil
	}
	return nil, []byte(*s)
}

// NewJSONEncoder returns an encoder that also escapes the unprintable characters that JSON
// allows in strings, such as C1 controls and bidirectional overrides.
func NewJSONEncoder(w io.Writer) *json.Encoder {
	encoder := json.NewEncoder(jsonEscaper{w})
	encoder.SetEscapeHTML(false)
	return encoder
}

// jsonEscaper relies on json.Encoder writing each value with one call.
type jsonEscaper struct{ w io.Writer }

func (e jsonEscaper) Write(p []byte) (int, error) {
	out := make([]byte, 0, len(p))
	for _, r := range string(p) {
		if r == '\n' || strconv.IsPrint(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	if _, err := e.w.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// WriteJSON prints the result of a subcommand for --json.
func WriteJSON(w io.Writer, v any) error {
	encoder := NewJSONEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(v)
}

// Bytes formats a size, as in "1.5 MiB".
func Bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

const (
	redrawInterval = 100 * time.Millisecond
	eraseLine      = "\r\x1b[K"
)

// Progress is a status line that is redrawn in place. It is safe for concurrent use.
type Progress struct {
	terminal *os.File // nil if the line is not shown

	mu    sync.Mutex // guards drawn and writes to terminal
	drawn time.Time  // zero while the line is empty
}

// NewProgress returns a progress line that is shown only if stderr is a terminal.
func NewProgress(stderr io.Writer) *Progress {
	if f, ok := stderr.(*os.File); ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" {
		return &Progress{terminal: f}
	}
	return &Progress{}
}

// Update replaces the line, at most ten times a second.
func (p *Progress) Update(format string, args ...any) {
	if p.terminal == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.drawn) < redrawInterval {
		return
	}
	p.drawn = time.Now()
	line := []rune(Printable(fmt.Sprintf(format, args...)))
	if width, _, err := term.GetSize(int(p.terminal.Fd())); err == nil && width > 0 {
		line = line[:min(len(line), width-1)] // a wrapped line could not be erased
	}
	fmt.Fprint(p.terminal, eraseLine, string(line))
}

// Clear erases the line. Call it before printing anything else.
func (p *Progress) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.drawn.IsZero() {
		p.drawn = time.Time{}
		fmt.Fprint(p.terminal, eraseLine)
	}
}
