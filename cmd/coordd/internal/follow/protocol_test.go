package follow

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"coordd/commands"
	"coordd/resp"
)

func TestSnapshotFraming(t *testing.T) {
	mark := strings.Repeat("ab", markBytes/2)
	body := strings.Repeat(mark[1:]+"-", 2000)
	for _, framed := range []string{"\n\n$80000\r\n" + body, "\n$EOF:" + mark + "\r\n" + body + mark} {
		input := framed + "*1\r\n$4\r\nping\r\n"
		for _, r := range []io.Reader{strings.NewReader(input), iotest.OneByteReader(strings.NewReader(input))} {
			var got strings.Builder
			d := newDecoder(r, 0)
			if err := d.snapshot(&got); err != nil || got.String() != body {
				t.Fatalf("%d bytes, %v", got.Len(), err)
			}
			if args, err := d.command(); err != nil || args[0] != "PING" {
				t.Errorf("after the snapshot: %q, %v", args, err)
			}
		}
		if newDecoder(strings.NewReader(framed[:len(framed)-1]), 0).snapshot(io.Discard) == nil {
			t.Error("accepted a truncated snapshot")
		}
	}
}

func TestSpoolFreesSegments(t *testing.T) {
	s := newSpool(4)
	for _, part := range []string{"ab", "cdefg", "hijk", "l"} {
		io.WriteString(s, part)
	}
	got := make([]byte, 12)
	if _, err := io.ReadFull(s, got); err != nil || string(got) != "abcdefghijkl" || len(s.segments) != 1 {
		t.Errorf("%q, %v, %d segments", got, err, len(s.segments))
	}
	go s.close()
	if _, err := s.Read(got); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("after close: %v", err)
	}
}

func TestCommandsOfOlderSources(t *testing.T) {
	var source Source
	source.Addr = startRedis(t).addr
	f := &follower{
		source: conn{dial: source.dial}, table: commands.NewTable(commands.DataGroups()...),
		monitor: &monitor{onNotice: func(string) {}}, noticed: map[string]bool{},
	}
	for _, command := range []string{"EVAL code 1 k arg", "EVALSHA sha 1 k", "SETEX k 5 v", "SET k v ex 5", "EXPIRE k 5"} {
		f.queue = nil
		args := strings.Fields(command)
		if err := f.translate(t.Context(), args); err != nil || !reflect.DeepEqual(f.queue, []op{{args, []key{{0, "k"}}, true}}) {
			t.Errorf("%s: %+v, %v", command, f.queue, err)
		}
	}
	for _, command := range []string{"EVAL code 0", "FT.CREATE index"} {
		if f.translate(t.Context(), strings.Fields(command)) == nil {
			t.Errorf("%s was skipped", command)
		}
	}
}

func FuzzReplicationStream(f *testing.F) {
	f.Add([]byte("*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nincr\r\n$1\r\nn\r\n*1\r\n$4\r\nEXEC\r\n"))
	f.Add([]byte("*9223372036854775807\r\n$9223372036854775807\r\n"))
	f.Add([]byte("$EOF:" + strings.Repeat("m", markBytes) + "\r\ndata" + strings.Repeat("m", markBytes)))
	f.Fuzz(func(t *testing.T, data []byte) {
		newDecoder(bytes.NewReader(data), 0).snapshot(io.Discard)
		input := bytes.NewReader(data)
		d := newDecoder(input, 0)
		for u, err := d.unit(); err == nil; u, err = d.unit() {
			if consumed := len(data) - input.Len() - d.r.Buffered(); u.end != int64(consumed) {
				t.Fatalf("offset %d after %d bytes", u.end, consumed)
			}
			for _, args := range u.commands {
				again, err := newDecoder(bytes.NewReader(resp.AppendCommand(nil, args...)), 0).command()
				if err != nil || !reflect.DeepEqual(again, args) {
					t.Fatalf("%q became %q, %v", args, again, err)
				}
			}
		}
	})
}

func TestSamplesAreBounded(t *testing.T) {
	redis := startRedis(t)
	redis.do("SETRANGE big 20000000 x; SET small x")
	var source Source
	source.Addr = redis.addr
	f := &follower{source: conn{dial: source.dial}}
	big, small := key{0, "big"}, key{0, "small"}
	for want, keys := range map[int][]key{1: {big, small}, 2: {small, small, big}, 3: {small, {1, "big"}, small}} {
		if got, err := f.fitSample(t.Context(), keys); err != nil || len(got) != want {
			t.Errorf("%v: got %v, %v", keys, got, err)
		}
	}
}
