package rdb

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// families states the settled numbers independently of the code.
var families = []struct {
	header                  string
	known                   int
	newer                   []int
	lastType, firstOpcode   int // of those that are settled
	lastTypeOfKnownVersions int
}{
	{"REDIS%04d", 15, []int{16, 17, 79}, 32, 242, 33},
	{"VALKEY%03d", 80, []int{81, 82, 999}, 22, 243, 22},
}

const (
	zeroTime       = "\x00\x00\x00\x00\x00\x00\x00\x00"
	pairZiplist    = "\x10\x10\x00\x00\x00\x0d\x00\x00\x00\x02\x00\x00\x01a\x03\xf2\xff" // "a" and 1
	pairListpack   = "\x0c\x0c\x00\x00\x00\x02\x00\x81a\x02\x01\x01\xff"
	tripleListpack = "\x0f\x0f\x00\x00\x00\x03\x00\x81f\x02\x81v\x02\x09\x01\xff"
)

// sampleBodies holds what follows each type (and its key) or opcode in Redis 8.10.
var sampleBodies = map[int]string{
	0: "\x01v", 1: "\x01\x01v", 2: "\x01\x01v", 3: "\x01\x01m\x011", 4: "\x01\x01f\x01v", 5: "\x01\x01m" + zeroTime,
	7: jsonModule + "\x00", 9: "\x09\x01\x01f\x01\x02v..\xff", 10: pairZiplist,
	11: "\x0a\x02\x00\x00\x00\x01\x00\x00\x00\x07\x00", 12: pairZiplist, 13: pairZiplist, 14: "\x01" + pairZiplist,
	15: zeroTime[:5], 16: pairListpack, 17: pairListpack, 18: "\x01\x02" + pairListpack,
	19: strings.Repeat("\x00", 10), 20: pairListpack, 21: strings.Repeat("\x00", 10),
	22: "\x01\x09\x01f\x01v", 23: tripleListpack, 24: zeroTime + "\x01\x09\x01f\x01v", 25: zeroTime + tripleListpack,
	26: strings.Repeat("\x00", 15), 27: strings.Repeat("\x00", 15), 28: "\x01\x00\x00\x00\x01v",
	29: "\x00" + fieldsListpack + valuesListpack, 30: valuesListpack,
	31: "\x01" + fieldStrings + valueStrings, 32: "\x05" + valueStrings, 33: "\x01",

	242: "\x06" + fieldStrings, 243: "\x01meta\x00", 244: "\x01\x01\x00", 245: "\x04code", 246: "\x01n\x03LUA\x00\x04code",
	247: jsonModule + "\x00", 248: "\x07", 249: "\x07", 250: "\x01a\x01b", 251: "\x01\x00", 252: "12345\x00\x00\x00",
	253: "1234", 254: "\x02", 255: zeroTime,
}

func sampleBody(number, version int) string {
	switch {
	case version >= 80 && number == 22:
		return "\x01\x01f\x01v" + "12345\x00\x00\x00"
	case version >= 80 && number == 243:
		return "\x01j\x01\x02\x03"
	}
	return sampleBodies[number]
}

// readSample reads a file that has number in database 3, and then a string.
func readSample(header string, version, number int) ([]*Record, error) {
	file := fmt.Sprintf(header, version)
	if version < 80 {
		file += template5
	}
	file += "\xfe\x03" + string([]byte{byte(number)})
	if number < 128 {
		file += "\x03odd"
	}
	return readRecords(strings.NewReader(file + sampleBody(number, version) + "\x00\x01s\x01v" + uncheckedEnd))
}

func expectError(t *testing.T, label string, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: got error %v, want %q in it", label, err, part)
		}
	}
}

func TestEveryNumberInNewerFiles(t *testing.T) {
	for _, family := range families {
		for number := range 256 {
			assigned := number != 6 && number != 8
			isOpcode := number >= family.firstOpcode
			want, err := readSample(family.header, family.known, number)
			if known := assigned && number <= family.lastTypeOfKnownVersions || isOpcode; known != (err == nil) {
				t.Errorf("version %d, number %d: error %v", family.known, number, err)
			}
			for _, version := range family.newer {
				label := fmt.Sprintf("version %d, number %d", version, number)
				got, err := readSample(family.header, version, number)
				switch {
				case assigned && number <= family.lastType, isOpcode:
					if err != nil || !reflect.DeepEqual(got, want) {
						t.Errorf("%s: got %v, %v; want %v", label, got, err, want)
					}
				case number < 128:
					expectError(t, label, err, fmt.Sprintf("version %d ", version), fmt.Sprintf("type %d ", number), KeyLabel(3, "odd"), "use a newer coordd")
				default:
					expectError(t, label, err, fmt.Sprintf("version %d ", version), fmt.Sprintf("opcode %d ", number), "use a newer coordd")
				}
			}
		}
	}
}

func TestEveryNumberInNewerPayloads(t *testing.T) {
	for _, family := range families {
		for number := range 256 {
			body := string([]byte{byte(number)}) + sampleBody(number, family.known)
			want, knownErr := Decode(payloadOfVersion(body, uint16(family.known)), testLimit)
			for _, version := range family.newer {
				label := fmt.Sprintf("version %d, number %d", version, number)
				payload := payloadOfVersion(body, uint16(version))
				if _, err := Decode(payload, testLimit); err != ErrFooter {
					t.Errorf("%s: RESTORE gets %v, want ErrFooter", label, err)
				}
				got, err := DecodeForImport(payload)
				if knownErr != nil {
					expectError(t, label, err, fmt.Sprintf("version %d ", version), fmt.Sprintf(" %d ", number))
				} else if err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%s: got %v, %v; want %v", label, got, err, want)
				}
			}
		}
	}
}

func TestDamagedNewerPayloads(t *testing.T) {
	for name, payload := range map[string]string{
		"empty":          payloadOfVersion("", 17),
		"extra bytes":    payloadOfVersion("\x00\x01v\x01", 17),
		"wrong checksum": "\x00\x01v\x11\x0012345678",
	} {
		if v, err := DecodeForImport(payload); err == nil {
			t.Errorf("%s: got %v", name, v)
		}
	}
}
