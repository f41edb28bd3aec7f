package rdb

import (
	"fmt"
	"math"
)

// An import reads RDB versions that are newer than this package by one rule: a type or opcode
// that every build of the newest known version writes keeps its meaning, because the server must
// go on loading its own files. These numbers are settled, and any other is an error:
//
//	        versions  types             opcodes
//	Redis   16 to 79  0-5, 7, 9 to 32   242 to 255
//	Valkey  from 81   0-5, 7, 9 to 22   243 to 255
//
// Type 33 is not settled. Only some builds of Redis 8.10 write it, for a rate limiter, and
// Redis 8.12 uses it for a bitmap.
//
// RESTORE does not follow this rule: what it accepts is fixed by the feature version.

// firstOpcode divides types, which are numbered from 0 up, from opcodes, numbered from 255 down.
const firstOpcode = 128

// isNewer reports whether version is later than the newest known one of its server.
func isNewer(version int) bool { return version > newestVersion && version != valkeyVersion }

// setVersion selects the meaning of types and opcodes. Valkey leaves the versions below 80 to Redis.
func (r *reader) setVersion(version int) {
	r.valkey = version >= valkeyVersion
	r.v15 = version >= templateVersion && !r.valkey
	r.newer = isNewer(version)
}

// hasForm reports whether a type has a known meaning in the reader's version.
func (r *reader) hasForm(form byte) bool {
	switch {
	case form > zsetForm && form < zipmapForm:
		return form == moduleForm
	case r.valkey:
		return form <= valkeyHashForm
	case r.newer:
		return form <= templateArrayRefForm
	case r.v15:
		return form <= gcraForm
	}
	return form <= arrayForm
}

// describeNewer names a newer version and the newest known one of the same server.
func describeNewer(version int) string {
	if version > valkeyVersion {
		return fmt.Sprintf("RDB version %d is newer than this coordd knows (%d, Valkey 9.1)", version, valkeyVersion)
	}
	return fmt.Sprintf("RDB version %d is newer than this coordd knows (%d, Redis 8.10)", version, newestVersion)
}

func numberName(number byte) string {
	if number >= firstOpcode {
		return fmt.Sprint("opcode ", number)
	}
	return fmt.Sprint("type ", number)
}

// Warning returns what to tell the user about a file of a newer version, and otherwise "".
func (f *FileReader) Warning() string { return versionWarning(f.version) }

// PayloadWarning is FileReader.Warning for a payload.
func PayloadWarning(payload string) string { return versionWarning(int(footerVersion(payload))) }

func versionWarning(version int) string {
	if !isNewer(version) {
		return ""
	}
	return describeNewer(version) + ": only the types of older versions are read; check the data before you retire the source"
}

// unsettled describes the number that was just read from a newer file. Nothing after it can be
// read, because a record does not state its length.
func (f *FileReader) unsettled(number byte) error {
	subject := fmt.Sprintf("%s at byte %d", numberName(number), f.r.offset()-1)
	fix := "stop using the source's newer features"
	if number < firstOpcode {
		fix = "delete or convert the keys of that type at the source"
		ahead := f.r // so that a fault in the key does not replace this error
		if key := ahead.string(); !ahead.fault {
			subject += ", of key " + KeyLabel(f.db, key) + ","
		}
	}
	return fmt.Errorf("%s, and %s has no known meaning in it; even --skip-unsupported cannot read past it: use a newer coordd, or %s",
		describeNewer(f.version), subject, fix)
}

// DecodeForImport is Decode without a limit, and also reads the settled types of newer versions.
// For those versions its error is a sentence for the user. Raft apply must not call it.
func DecodeForImport(payload string) (Value, error) {
	body, version, intact := splitFooter(payload)
	if !intact || body == "" || !isNewer(int(version)) {
		return Decode(payload, math.MaxInt32)
	}
	r := payloadReader(body, version, math.MaxInt32)
	form := r.byte()
	if !r.hasForm(form) {
		return Value{}, fmt.Errorf("%s, and %s has no known meaning in it", describeNewer(int(version)), numberName(form))
	}
	var v Value
	v.read(r, form)
	if r.fault || r.rest != "" { // more bytes would be a part of the value that is lost
		return Value{}, fmt.Errorf("%s, and this value of %s cannot be read", describeNewer(int(version)), numberName(form))
	}
	return v, nil
}
