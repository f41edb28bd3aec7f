package textfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func encode(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

// identity is a self-signed certificate and its key.
type identity struct {
	der       []byte
	cert, key string
}

func newIdentity() identity {
	key := ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize])
	der := must(x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key))
	return identity{der, encode("CERTIFICATE", der), encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))}
}

func poolOf(identities ...identity) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, id := range identities {
		pool.AddCert(must(x509.ParseCertificate(id.der)))
	}
	return pool
}

func inUTF16(order unicode.Endianness) func(string) string {
	return func(s string) string { return must(unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(s)) }
}

var savedForms = map[string]func(string) string{
	"plain":           func(s string) string { return s },
	"CRLF":            strings.NewReplacer("\n", "\r\n").Replace,
	"CR":              strings.NewReplacer("\n", "\r").Replace,
	"BOM":             func(s string) string { return "\uFEFF" + s },
	"UTF-16LE":        inUTF16(unicode.LittleEndian),
	"UTF-16BE":        inUTF16(unicode.BigEndian),
	"trailing spaces": strings.NewReplacer("\n", " \t\n").Replace,
	"blank lines":     strings.NewReplacer("\n", "\n\n").Replace,
	"with attributes": func(s string) string { return "Bag Attributes\n    friendlyName: Zoë\nsubject=CN = x\n" + s },
	"with a comment":  func(s string) string { return "# Főtanúsítvány\n" + s },
}

func TestJoinedFilesAreReadWholeOrRefused(t *testing.T) {
	a, b := newIdentity(), newIdentity()
	for firstName, first := range savedForms {
		for secondName, second := range savedForms {
			file := PEM{"all.pem", []byte(first(a.cert) + second(b.cert) + first(a.key))}
			names := firstName + " " + secondName + " "
			mayBeRefused := firstName != secondName && (strings.Contains(names, "UTF-16") || strings.Contains(names, "CR "))
			pool, err := file.Pool()
			if err != nil && !mayBeRefused || err == nil && !pool.Equal(poolOf(a, b)) {
				t.Errorf("%s, %s: a CA is lost (error: %v)", firstName, secondName, err)
			}
			pair, err := file.KeyPair(file)
			if err != nil && !mayBeRefused || err == nil && len(pair.Certificate) != 2 {
				t.Errorf("%s, %s: a chain of %d (error: %v)", firstName, secondName, len(pair.Certificate), err)
			}
		}
	}
}

func TestCABundles(t *testing.T) {
	a, b := newIdentity(), newIdentity()
	lines := strings.SplitAfter(b.cert, "\n")
	emptySequence := []byte{0x30, 0}
	const oneOfTwo, none = "ca.pem: only 1 of its 2 PEM blocks", "ca.pem contains no PEM certificate"
	for name, c := range map[string]struct{ content, err string }{
		"no final newline":  {content: strings.TrimSpace(a.cert)},
		"commented out":     {content: a.cert + "# " + strings.Join(lines, "# ")},
		"named in prose":    {content: "Copy from -----BEGIN CERTIFICATE----- to the end. It begins with -----BEGIN CERTIFICATE-----\n" + a.cert},
		"quoted marker":     {content: "* \"-----BEGIN CERTIFICATE-----\"\nСтрока -----BEGIN CERTIFICATE-----\n" + a.cert},
		"with keys":         {content: encode("EC PARAMETERS", emptySequence) + a.key + a.cert},
		"with a CRL":        {content: a.cert + encode("X509 CRL", emptySequence)},
		"empty":             {"", none},
		"only a key":        {a.key, none},
		"DER":               {string(a.der), none},
		"trust settings":    {a.cert + encode("TRUSTED CERTIFICATE", b.der), oneOfTwo},
		"PKCS7":             {a.cert + encode("PKCS7", emptySequence), oneOfTwo},
		"cannot be parsed":  {encode("CERTIFICATE", emptySequence) + a.cert, oneOfTwo},
		"indented":          {a.cert + "  " + strings.Join(lines, "  "), oneOfTwo},
		"truncated last":    {a.cert + b.cert[:100], oneOfTwo},
		"truncated first":   {b.cert[:100] + "\n" + a.cert, oneOfTwo},
		"a line is missing": {a.cert + lines[0] + lines[1] + strings.Join(lines[3:], ""), oneOfTwo},
		"after a label":     {a.cert + "ca: " + b.cert, oneOfTwo},
		"without newlines":  {a.cert + strings.ReplaceAll(b.cert, "\n", " "), oneOfTwo},
		"only a BEGIN line": {a.cert + lines[0], oneOfTwo},
		"after a number":    {a.cert + "CA #2: " + b.cert, oneOfTwo},
		"a dash is missing": {a.cert + b.cert[1:], oneOfTwo},
		"escaped newlines":  {a.cert + fmt.Sprintf("CA=%q", b.cert), oneOfTwo},
		"from a log":        {a.cert + "app | " + strings.Join(lines, "app | "), oneOfTwo},
		"on one line":       {strings.TrimSpace(a.cert) + b.cert, "ca.pem: only 0 of its 2"},
		"truncated, joined": {b.cert[:100] + a.cert, "ca.pem: only 0 of its 2"},
	} {
		pool, err := PEM{"ca.pem", []byte(c.content)}.Pool()
		if c.err == "" && !pool.Equal(poolOf(a)) || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: got the error %v, want %q", name, err, c.err)
		}
	}
}

func TestAKeyPairIsRefusedByName(t *testing.T) {
	a, b := newIdentity(), newIdentity()
	const mismatch = "cert.pem and key.pem must be a PEM certificate and its unencrypted key"
	for name, c := range map[string]struct{ cert, key, err string }{
		"truncated chain": {a.cert + b.cert[:100], a.key, "cert.pem: only 1 of its 2"},
		"truncated key":   {a.cert, a.key[:50], "key.pem: only 0 of its 1"},
		"encrypted":       {a.cert, encode("ENCRYPTED PRIVATE KEY", []byte{0}), mismatch},
		"another's key":   {a.cert, b.key, mismatch},
	} {
		_, err := PEM{"cert.pem", []byte(c.cert)}.KeyPair(PEM{"key.pem", []byte(c.key)})
		if !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: got the error %v, want %q", name, err, c.err)
		}
	}
}
