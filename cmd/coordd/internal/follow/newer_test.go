package follow

import (
	"encoding/binary"
	"hash/crc64"
	"io"
	"net"
	"strings"
	"testing"

	"coordd/resp"
)

func payloadOf(body string, version uint16) string {
	b := binary.LittleEndian.AppendUint16([]byte(body), version)
	sum := ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), b)
	return string(binary.LittleEndian.AppendUint64(b, sum))
}

// call runs a command whose arguments may be binary.
func (n node) call(args ...string) {
	n.t.Helper()
	c, err := resp.Dial(n.t.Context(), n.addr)
	if err != nil {
		n.t.Fatal(err)
	}
	defer c.Close()
	if r, err := c.Do(args...); err != nil || r.IsError() {
		n.t.Fatal(r.Str, err)
	}
}

// rewriting returns an address of n whose replies are edited. The text to replace must arrive in one read.
func rewriting(n node, edit *strings.Replacer) string {
	return proxy(n.t, n.addr, func(data string, client, _ net.Conn) bool {
		server, err := net.Dial("tcp", n.addr)
		if err != nil {
			return true
		}
		go func() {
			io.Copy(server, io.MultiReader(strings.NewReader(data), client))
			server.Close()
		}()
		for buf := make([]byte, 1<<16); ; {
			size, err := server.Read(buf)
			if err != nil {
				return true
			}
			edit.WriteString(client, string(buf[:size]))
		}
	})
}

// The source poses as Redis 8.12, in which the string "odd" has type 33.
// SORT and RESTORE make the import use DUMP.
func TestFollowNewerSource(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t, "--rdbchecksum", "no"), startCoordd(t)
	source.do("SET plain v; SET probe odd; RPUSH list a; SORT list ALPHA STORE sorted")
	edits := []string{"REDIS0010", "REDIS0017", "REDIS0011", "REDIS0017", "REDIS0012", "REDIS0017"}
	for _, name := range []string{"plain", "sorted"} {
		payload := source.do("DUMP " + name)
		edits = append(edits, payload, payloadOf(payload[:len(payload)-10], 17))
	}
	odd := source.do("DUMP probe")
	edits = append(edits, odd, payloadOf("\x21\x03odd", 17))
	source.do("DEL probe sorted")
	addr := rewriting(source, strings.NewReplacer(edits...))

	j := start(t, addr, target.addr).following()
	source.do("SORT list ALPHA STORE sorted")
	j.wantEqual()
	target.want("LRANGE sorted 0 -1", "a,")

	target.do("FLUSHALL")
	j = start(t, addr, target.addr).following()
	source.do("SET bitmap odd")
	target.await("GET bitmap", "odd")
	if v := j.finish(); v.Equal || !strings.Contains(strings.Join(v.Examples, ""), "type 33") {
		t.Errorf("verification %+v", v)
	}

	for _, skip := range []bool{true, false} {
		source.do("DEL bitmap")
		target.do("FLUSHALL")
		j = start(t, addr, target.addr, func(c *Config) { c.Options.SkipUnsupported = skip }).following()
		source.call("RESTORE", "bitmap", "0", odd)
		if !skip {
			j.wantError("version 17 is newer than this coordd knows (15, Redis 8.10), and type 33")
		} else if v := j.finish(); !v.Equal || v.SkippedKeys != 1 {
			t.Errorf("verification %+v", v)
		}
	}
}

// Valkey closes the connection at a key that does not fit the RDB version of its replica.
func TestAbandonedSnapshotIsExplained(t *testing.T) {
	t.Parallel()
	addr := proxy(t, startRedis(t).addr, func(data string, client, server net.Conn) bool {
		if !strings.Contains(data, "PSYNC") {
			return false
		}
		io.WriteString(client, "+FULLRESYNC id 0\r\n$100\r\nVALKEY080")
		server.Close()
		return true
	})
	start(t, addr, startCoordd(t).addr).wantError("whose type Valkey 9.0 lacks")
}
