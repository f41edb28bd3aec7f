package follow

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

const (
	readBuffer = 64 << 10
	markBytes  = 40 // length of the delimiter of a diskless snapshot
)

var errProtocol = errors.New("invalid replication data")

// decoder reads the replication protocol. It allocates only for bytes that have arrived.
type decoder struct {
	r      *bufio.Reader
	offset int64 // advanced by line and command
}

func newDecoder(r io.Reader, offset int64) *decoder {
	return &decoder{bufio.NewReaderSize(r, readBuffer), offset}
}

// line returns the next line, skipping the newlines that keep an idle link alive.
func (d *decoder) line() (string, error) {
	for {
		raw, err := d.r.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			return "", fmt.Errorf("%w: line too long", errProtocol)
		}
		if err != nil {
			return "", err
		}
		d.offset += int64(len(raw))
		if raw = bytes.TrimRight(raw, "\r\n"); len(raw) > 0 {
			return string(raw), nil
		}
	}
}

// skipKeepalives drops the newlines before the first command of a stream, which the source does not count
// in its offset.
func (d *decoder) skipKeepalives() error {
	for {
		next, err := d.r.Peek(1)
		if err != nil || next[0] != '\n' {
			return err
		}
		d.r.Discard(1)
	}
}

func parseLength(line string, kind byte) (int64, error) {
	n, err := strconv.ParseInt(line[1:], 10, 64)
	if line[0] != kind || err != nil || n < 0 {
		return 0, fmt.Errorf("%w: want %c and a length, got %.40q", errProtocol, kind, line)
	}
	return n, nil
}

func (d *decoder) length(kind byte) (int64, error) {
	line, err := d.line()
	if err != nil {
		return 0, err
	}
	return parseLength(line, kind)
}

// command returns the next command, with its name in upper case.
func (d *decoder) command() ([]string, error) {
	n, err := d.length('*')
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, fmt.Errorf("%w: empty command", errProtocol)
	}
	args := make([]string, 0, min(n, 16))
	for range n {
		arg, err := d.bulk()
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
	}
	args[0] = strings.ToUpper(args[0])
	return args, nil
}

func (d *decoder) bulk() (string, error) {
	n, err := d.length('$')
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for int64(text.Len()) < n {
		chunk, err := d.r.Peek(int(min(n-int64(text.Len()), readBuffer)))
		if err != nil {
			return "", err
		}
		text.Write(chunk)
		d.r.Discard(len(chunk))
	}
	end, err := d.r.Peek(2)
	if err != nil {
		return "", err
	}
	if string(end) != "\r\n" {
		return "", fmt.Errorf("%w: argument longer than declared", errProtocol)
	}
	d.r.Discard(2)
	d.offset += n + 2
	return text.String(), nil
}

// snapshot copies an RDB file that is sent with its length or, diskless, between two marks.
func (d *decoder) snapshot(w io.Writer) error {
	line, err := d.line()
	if err != nil {
		return err
	}
	if line[0] == '-' {
		return replyError{"PSYNC", line[1:]}
	}
	if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) == markBytes {
		return d.copyUntil(w, []byte(mark))
	}
	n, err := parseLength(line, '$')
	if err == nil {
		_, err = io.CopyN(w, d.r, n)
	}
	return err
}

func (d *decoder) copyUntil(w io.Writer, mark []byte) error {
	for {
		if _, err := d.r.Peek(len(mark)); err != nil {
			return err
		}
		buffered, _ := d.r.Peek(d.r.Buffered())
		data, _, found := bytes.Cut(buffered, mark)
		if !found {
			data = data[:len(data)-len(mark)+1] // the rest may be the start of the mark
		}
		if _, err := w.Write(data); err != nil {
			return err
		}
		d.r.Discard(len(data))
		if found {
			d.r.Discard(len(mark))
			return nil
		}
	}
}

// unit is one command or one transaction of the stream.
type unit struct {
	commands [][]string
	end      int64 // replication offset after it
}

func (d *decoder) unit() (unit, error) {
	var u unit
	for inMulti := false; ; {
		args, err := d.command()
		if err != nil {
			return unit{}, err
		}
		if args[0] == "MULTI" || args[0] == "EXEC" {
			inMulti = args[0] == "MULTI"
		} else {
			u.commands = append(u.commands, args)
		}
		if !inMulti {
			u.end = d.offset
			return u, nil
		}
	}
}
