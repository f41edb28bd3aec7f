package rdb

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

const (
	uncheckedEnd = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	jsonModule   = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03"
)

// Records that the servers available to the tests do not write.
var rareRecords = []struct{ name, file, want string }{
	{"zipmap", "REDIS0003\x09\x01k\x09\x01\x01f\x01\x02v..\xff", "k [f v] [] 0"},
	{"expiry in seconds", "REDIS0006\xfd\x02\x00\x00\x00\x01\x01k\x01\x01v", "k [v] [] 2000"},
	{"expiry at the epoch", "REDIS0009\xfc\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01k\x01\x01v", "k [v] [] 1"},
	{"empty key", "REDIS0009\xfd\x02\x00\x00\x00\x01\x01e\x00\x01\x01k\x01\x01v", "k [v] [] 0"},
	{"7.4 RC hash", "REDIS0012\x16\x01k\x02\x09\x01f\x01v\x00\x01g\x01w", "k [f v g w] [9 0] 0"},
	{"7.4 RC listpack", "REDIS0012\x17\x01k\x0f\x0f\x00\x00\x00\x03\x00\x81f\x02\x81v\x02\x09\x01\xff", "k [f v] [9] 0"},
	{"slot info, key metadata", "REDIS0013\xf4\x01\x01\x00\xfd\x02\x00\x00\x00\xf3\x01meta\x02\x07\x00\x01\x01k\x01\x01v", "k [v] [] 2000"},
	{"slot import", "VALKEY080\xf3\x01j\x01\x02\x03", "an unfinished slot migration"},
	{"module value", "REDIS0009\x07\x00" + jsonModule + "\x01\x01\x03....\x04........\x05\x02{}\x00", "module type ReJSON-RL"},
	{"module aux", "REDIS0009\xf7" + jsonModule + "\x02\x02\x00", "global data of module type ReJSON-RL"},
	{"rate limiter", "REDIS0015\x21\x00\x81\x00\x06\x40\x00\x00\x00\x00\x01", "type gcra"},
	{"7.0 RC function", "REDIS0010\xf6\x01n\x03LUA\x01\x01d\x04code", "#!lua name=n\ncode"},
}

func readRecords(in io.Reader) (all []*Record, err error) {
	f, err := NewFileReader(in)
	for err == nil {
		var rec *Record
		if rec, err = f.Next(); err == io.EOF {
			return all, nil
		}
		all = append(all, rec)
	}
	return nil, err
}

func TestRareRecords(t *testing.T) {
	for _, c := range rareRecords {
		all, err := readRecords(strings.NewReader(c.file + uncheckedEnd))
		if err != nil || len(all) != 1 {
			t.Fatalf("%s: %d records, %v", c.name, len(all), err)
		}
		r := all[0]
		if got := fmt.Sprintln(r.Key+r.Text, r.Value.Elems, r.Value.Deadlines, r.Deadline); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestBadFiles(t *testing.T) {
	const petabyte = "\x81\x00\x04\x00\x00\x00\x00\x00\x00"
	for file, want := range map[string]string{
		"":                                    "not an RDB file",
		"COORDDBK\x00\x00":                    "use coordd restore",
		"000000009":                           "not an RDB file",
		"REDIS0080":                           "version 80 is not supported",
		"VALKEY015":                           "version 15 is not supported",
		"VCS\x01\x01\x00\x01\x04\x22":         "rdbcompression yes",
		"REDIS0017\x21\x09cut":                "type 33 at byte 9 has no known meaning",
		"REDIS0017\x00\x01k\xc4":              `(key "k") is corrupt or has a new layout`,
		"REDIS0017\xff12345678":               "wrong checksum",
		"VALKEY081" + uncheckedEnd + "*1\r\n": "append-only file",
		"REDIS0009\x00\x01k" + petabyte:       "truncated",
		"REDIS0009\x04\x01k" + petabyte:       "truncated",
		"REDIS0009\x00\x01k\xc3\x01" + petabyte + "x": `malformed record at byte 9 (key "k")`,
		"REDIS0009\x63":                       "unknown type 99",
		"REDIS0009\xff12345678":               "wrong checksum",
		"REDIS0009" + uncheckedEnd + "*1\r\n": "append-only file",
	} {
		if _, err := readRecords(strings.NewReader(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

// redis6File was saved by Redis 6.2, with the values that TestRedis6File expects.
func redis6File(t testing.TB) []byte {
	file, err := os.ReadFile("testdata/redis-6.2.rdb")
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestRedis6File(t *testing.T) {
	file := redis6File(t)
	all, err := readRecords(iotest.DataErrReader(iotest.OneByteReader(bytes.NewReader(file))))
	got := map[string]string{}
	for _, r := range all {
		if s := r.Value.Stream; s != nil {
			for _, g := range s.Groups {
				got[g.Name] = fmt.Sprint(g.Read, len(g.Pending))
			}
		} else if r.Type == KeyRecord {
			got[r.Key] = fmt.Sprint(r.DB, r.Value.Elems, r.Value.Scores, len(r.Value.Text), r.Deadline)
		}
	}
	want := map[string]string{
		"list": "0 [a 1 -70000] [] 0 0", "hash": "0 [f v] [] 0 0", "zset": "0 [m] [1.5] 0 0", "ints": "0 [1 2] [] 0 0",
		"lzf": "3 [] [] 100 4102444800000", "read0": "0 0", "read1": "1 1", "read2": "-1 2", "read3": "3 3",
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for i := range file {
		damaged := bytes.Clone(file)
		damaged[i] ^= 0x10
		for _, bad := range [][]byte{file[:i], damaged} {
			if _, err := readRecords(bytes.NewReader(bad)); err == nil {
				t.Errorf("damage at byte %d of %d was accepted", i, len(bad))
			}
		}
	}
}

// Whatever is read can be written for every target and read again.
func FuzzFile(f *testing.F) {
	f.Add(append(bytes.Clone(redis6File(f)[:len(redis6File(f))-len(uncheckedEnd)]), uncheckedEnd...))
	for _, c := range rareRecords {
		f.Add([]byte(c.file + uncheckedEnd))
	}
	for _, hash := range templateHashes {
		f.Add([]byte(templateFile(hash.form, hash.value)))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		for _, target := range targets {
			all, err := readRecords(bytes.NewReader(file))
			if err != nil {
				return
			}
			var out bytes.Buffer
			w, keys := NewFileWriter(&out, target, int(target.version)), 0
			for _, r := range all {
				if r.Type == KeyRecord {
					w.Key(r.DB, r.Key, &r.Value, r.Deadline)
					keys++
				}
			}
			w.Close()
			if again, err := readRecords(&out); err != nil || len(again) != keys || w.Version() > int(target.version) {
				t.Fatalf("%s: read %d of %d keys in version %d: %v", target.name, len(again), keys, w.Version(), err)
			}
		}
	})
}

func TestInconsistentValueIsNamedAndSkipped(t *testing.T) {
	const (
		noNodes, zeroID = "\x00", "\x00\x00"
		pending         = "\x01" + "0123456789abcdef" + "01234567" + "\x01"
	)
	for _, c := range []struct{ value, want string }{
		{"\x0f\x03bad" + noNodes + "\x02" + zeroID + "\x00", "stream whose stored length is wrong"},
		{"\x0f\x03bad" + noNodes + "\x00" + zeroID + "\x01\x01g" + zeroID + pending + "\x00", "stream with an inconsistent consumer group"},
		{"\x02\x03bad\x02\x01a\x01a", "value with a repeated or invalid element"},
	} {
		all, err := readRecords(strings.NewReader("REDIS0009" + c.value + "\x00\x04good\x01v" + uncheckedEnd))
		if err != nil || len(all) != 2 {
			t.Errorf("%s: %d records, %v", c.want, len(all), err)
			continue
		}
		if bad, good := all[0], all[1]; bad.Type != UnsupportedRecord || bad.Key != "bad" || bad.Text != c.want || good.Type != KeyRecord {
			t.Errorf("%s: got %+v and %+v", c.want, bad, good)
		}
	}
}
