package rdb

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

const (
	// fieldsListpack holds "a" and "bb", and valuesListpack the template ID 5, 1 and "x".
	fieldsListpack = "\x0e\x0e\x00\x00\x00\x02\x00\x81a\x02\x82bb\x03\xff"
	valuesListpack = "\x0e\x0e\x00\x00\x00\x03\x00\x05\x01\x01\x01\x81x\x02\xff"
	fieldStrings   = "\x02\x01a\x02bb"
	valueStrings   = "\xc0\x01\x01x"
	template5      = "\xf2\x05" + fieldStrings
)

// templateHashes holds one hash in every encoding.
var templateHashes = []struct {
	name, form, value string
	onlyInFiles       bool
}{
	{"listpack with packed fields", "\x1d", "\x00" + fieldsListpack + valuesListpack, false},
	{"listpack with plain fields", "\x1d", "\x01" + fieldStrings + valuesListpack, false},
	{"array with packed fields", "\x1f", "\x00" + fieldsListpack + valueStrings, false},
	{"array with plain fields", "\x1f", "\x01" + fieldStrings + valueStrings, false},
	{"listpack with a reference", "\x1e", valuesListpack, true},
	{"array with a reference", "\x20", "\x05" + valueStrings, true},
}

var templateElems = []string{"a", "1", "bb", "x"}

// templateFile returns a file with two templates, the key "k" and then a string.
func templateFile(form, value string) string {
	return "REDIS0015\xf2\x00\x01\x01z" + template5 + "\xfe\x00" + form + "\x01k" + value + "\x00\x01s\x01v" + uncheckedEnd
}

func payloadOfVersion(body string, version uint16) string {
	return string(appendVersion([]byte(body), version))
}

func TestTemplateHashesInFiles(t *testing.T) {
	for _, hash := range templateHashes {
		all, err := readRecords(strings.NewReader(templateFile(hash.form, hash.value)))
		if err != nil || len(all) != 2 {
			t.Errorf("%s: %d records, %v", hash.name, len(all), err)
			continue
		}
		if v := all[0].Value; v.Kind != Hash || !slices.Equal(v.Elems, templateElems) || all[1].Value.Text != "v" {
			t.Errorf("%s: got %+v and %+v", hash.name, all[0], all[1])
		}
	}
}

func TestTemplateHashesInPayloads(t *testing.T) {
	for _, hash := range templateHashes {
		body := hash.form + hash.value
		v, err := Decode(payloadOfVersion(body, templateVersion), 1<<20)
		if hash.onlyInFiles && !errors.Is(err, ErrFormat) {
			t.Errorf("%s: got %v, want ErrFormat", hash.name, err)
		}
		if !hash.onlyInFiles && (v.Kind != Hash || !slices.Equal(v.Elems, templateElems)) {
			t.Errorf("%s: got %+v, %v", hash.name, v, err)
		}
		for _, version := range []uint16{nackVersion, valkeyVersion} {
			if _, err := Decode(payloadOfVersion(body, version), 1<<20); !errors.Is(err, ErrFormat) {
				t.Errorf("%s in version %d: got %v, want ErrFormat", hash.name, version, err)
			}
		}
		for size := range len(body) {
			if _, err := Decode(payloadOfVersion(body[:size], templateVersion), 1<<20); err == nil {
				t.Errorf("%s: its first %d bytes were accepted", hash.name, size)
			}
		}
	}
}

func TestMalformedTemplatePayloads(t *testing.T) {
	for name, body := range map[string]string{
		"unknown form of fields": "\x1f\x02" + fieldStrings + valueStrings,
		"no fields":              "\x1f\x01\x00",
		"repeated field":         "\x1f\x01\x02\x01a\x01a" + valueStrings,
		"too many values":        "\x1d\x01\x01\x01a" + valuesListpack,
		"no ID":                  "\x1d\x01\x01\x01a\x07\x07\x00\x00\x00\x00\x00\xff",
		"ID is not a number":     "\x1d\x01\x01\x01a" + fieldsListpack,
	} {
		if v, err := Decode(payloadOfVersion(body, templateVersion), 1<<20); err == nil && v.Valid() {
			t.Errorf("%s: got %+v", name, v)
		}
	}
}

func TestBadTemplatesInFiles(t *testing.T) {
	for file, want := range map[string]string{
		"REDIS0014" + template5:                 "unknown type 242",
		"REDIS0014\x1e\x01k" + valuesListpack:   "unknown type 30",
		"REDIS0015\x22\x01k":                    "unknown type 34",
		"REDIS0015" + template5 + template5:     "template 5 is empty or defined twice",
		"REDIS0015\xf2\x05\x00":                 "template 5 is empty or defined twice",
		"REDIS0015\xf2\x05\x80\x7f\xff\xff\xff": "corrupt",
		"REDIS0015\x1e\x01k" + valuesListpack:   `key "k" refers to hash template 5`,
		"REDIS0015\x20\x01k\x05" + valueStrings: `key "k" refers to hash template 5`,
	} {
		if _, err := readRecords(strings.NewReader(file + uncheckedEnd)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

func TestHashThatDoesNotMatchItsTemplateIsNamed(t *testing.T) {
	ofTemplate0 := strings.Replace(valuesListpack, "\x05", "\x00", 1)
	all, err := readRecords(strings.NewReader(templateFile("\x1e", ofTemplate0)))
	if err != nil || len(all) != 2 {
		t.Fatalf("%d records, %v", len(all), err)
	}
	if bad := all[0]; bad.Type != UnsupportedRecord || bad.Key != "k" || !strings.Contains(bad.Text, "template") {
		t.Errorf("got %+v", bad)
	}
}

func TestFeatureVersion6RefusesRDB15(t *testing.T) {
	for version, want := range map[uint16]error{nackVersion: nil, valkeyVersion: nil, templateVersion: ErrFooter} {
		if _, err := DecodeV6(payloadOfVersion("\x00\x01v", version), 1<<20, nil); err != want {
			t.Errorf("value of version %d: got %v, want %v", version, err, want)
		}
		if _, err := DecodeFunctionsV6(payloadOfVersion("\xf5\x01v", version), 1<<20); err != want {
			t.Errorf("library of version %d: got %v, want %v", version, err, want)
		}
	}
}
