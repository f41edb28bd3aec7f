package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
)

// The errors of Decode.
var (
	// ErrFooter says that the version is unknown, or the checksum wrong.
	ErrFooter = errors.New("rdb: payload version or checksum are wrong")
	// ErrFormat says that what is between type and footer is no value.
	ErrFormat = errors.New("rdb: bad data format")
)

const (
	versionBytes = 2
	footerBytes  = versionBytes + 8

	oldestFileVersion  = 9  // Redis 5 and 6
	usualVersion       = 10 // that of Redis 7.0
	activeVersion      = 11 // that of Redis 7.2
	fieldExpiryVersion = 12 // Redis 7.4
	nackVersion        = 14 // Redis 8.8
	templateVersion    = 15 // Redis 8.10
	newestVersion      = templateVersion
	valkeyVersion      = 80 // Valkey 9, whose types from 22 on differ from Redis's
)

// jones is the polynomial of Redis's checksum (Jones), its bits reversed.
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checksum is Redis's CRC64, which starts with 0 and ends without inversion;
// that of the standard library does the opposite of both.
func checksum(b []byte) uint64 { return extendChecksum(0, b) }

func extendChecksum(sum uint64, b []byte) uint64 { return ^crc64.Update(^sum, jones, b) }

// appendFooter ends a payload of the usual version, which is all of dst.
func appendFooter(dst []byte) []byte { return appendVersion(dst, usualVersion) }

func appendVersion(dst []byte, version uint16) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, version)
	return binary.LittleEndian.AppendUint64(dst, checksum(dst))
}

// footerVersion returns the version that a payload claims, or 0 if it is too short.
func footerVersion(payload string) uint16 {
	if len(payload) < footerBytes {
		return 0
	}
	return binary.LittleEndian.Uint16([]byte(payload[len(payload)-footerBytes:][:versionBytes]))
}

// cutFooter is the type and the value of a payload whose footer is right.
func cutFooter(payload string) (body string, version uint16, ok bool) {
	body, version, intact := splitFooter(payload)
	return body, version, intact && !isNewer(int(version))
}

// splitFooter is cutFooter for any version.
func splitFooter(payload string) (body string, version uint16, intact bool) {
	if len(payload) < footerBytes {
		return "", 0, false
	}
	split := len(payload) - footerBytes
	sum := len(payload) - 8
	version = footerVersion(payload)
	want := binary.LittleEndian.Uint64([]byte(payload[sum:]))
	return payload[:split], version, checksum([]byte(payload[:sum])) == want
}
