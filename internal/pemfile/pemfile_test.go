package pemfile

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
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

func identityWith(name string, key crypto.Signer) identity {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return identity{der, encode("CERTIFICATE", der), encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))}
}

func newIdentity(name string) identity {
	return identityWith(name, must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)))
}

func write(dir, name, content string) string {
	path := filepath.Join(dir, name)
	must(0, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func names(certs []*x509.Certificate) string {
	var all []string
	for _, cert := range certs {
		all = append(all, cert.Subject.CommonName)
	}
	return strings.Join(all, " ")
}

func inUTF16(order binary.ByteOrder) func(string) string {
	return func(s string) string {
		return string(must(binary.Append(nil, order, utf16.Encode([]rune("\uFEFF"+s)))))
	}
}

var savedForms = map[string]func(string) string{
	"plain":            func(s string) string { return s },
	"CRLF":             strings.NewReplacer("\n", "\r\n").Replace,
	"CR":               strings.NewReplacer("\n", "\r").Replace,
	"BOM":              func(s string) string { return "\uFEFF" + s },
	"UTF-16LE":         inUTF16(binary.LittleEndian),
	"UTF-16BE":         inUTF16(binary.BigEndian),
	"no final newline": strings.TrimSpace,
	"indented":         func(s string) string { return "  " + strings.ReplaceAll(s, "\n", "\n  ") },
	"trailing spaces":  strings.NewReplacer("\n", " \t\n").Replace,
	"blank lines":      strings.NewReplacer("\n", "\n\n").Replace,
	"one line":         strings.NewReplacer("\n", " ").Replace,
	"with attributes":  func(s string) string { return "Bag Attributes\n    friendlyName: Zoë\nsubject=CN = x\n" + s },
	"with a header":    func(s string) string { return strings.Replace(s, "\n", "\nComment: from the vault\n\n", 1) },
	"with odd headers": func(s string) string { return strings.Replace(s, "\n", "\nA:b\nEmpty:\nx.y:\tz\n", 1) },
	"with a comment":   func(s string) string { return "# Főtanúsítvány\n" + s },
}

func TestEveryPairOfFormsJoinedByCat(t *testing.T) {
	a, b, dir := newIdentity("a"), newIdentity("b"), t.TempDir()
	for firstName, first := range savedForms {
		for secondName, second := range savedForms {
			path := write(dir, "all.pem", first(a.cert)+second(b.cert)+first(a.key))
			var r Reader
			cas, caErr := r.CAFile(path)
			pair, pairErr := r.KeyPair(path, path)
			if err := errors.Join(caErr, pairErr, errors.Join(r.Skipped...)); err != nil || names(cas) != "a b" || len(pair.Certificate) != 2 {
				t.Errorf("%s, %s: CAs %q, a chain of %d, error %v", firstName, secondName, names(cas), len(pair.Certificate), err)
			}
		}
	}
}

// expectMessage checks that err names the file and the cause, or is nil if there is no cause.
func expectMessage(t *testing.T, what string, err error, path, cause string) {
	t.Helper()
	message := fmt.Sprint(err)
	if cause == "" && err != nil || cause != "" && !(strings.Contains(message, path) && strings.Contains(message, cause)) {
		t.Errorf("%s is %v, want %q", what, err, cause)
	}
}

func TestCABundles(t *testing.T) {
	a, b := newIdentity("a"), newIdentity("b")
	lines := strings.SplitAfter(b.cert, "\n")
	emptySequence := []byte{0x30, 0}
	for name, c := range map[string]struct{ content, cas, skipped, err string }{
		"commented out":       {content: a.cert + "# " + strings.Join(lines, "# "), cas: "a"},
		"other comments":      {content: a.cert + ";" + strings.Join(lines, ";") + "\n// " + strings.Join(lines, "// "), cas: "a"},
		"a quoted marker":     {content: "Paste from -----BEGIN CERTIFICATE----- on.\n" + a.cert, cas: "a"},
		"with keys":           {content: encode("EC PARAMETERS", emptySequence) + a.key + a.cert, cas: "a"},
		"other labels":        {content: encode("TRUSTED CERTIFICATE", a.der) + encode("X509 CERTIFICATE", b.der), cas: "a b"},
		"trust settings":      {content: a.cert + encode("TRUSTED CERTIFICATE", slices.Concat(b.der, emptySequence)), cas: "a", skipped: "trust settings"},
		"cannot be parsed":    {content: encode("CERTIFICATE", emptySequence) + a.cert, cas: "a", skipped: "line 1: the certificate cannot be parsed"},
		"with a CRL":          {content: a.cert + encode("X509 CRL", emptySequence), cas: "a", skipped: "X509 CRL is not a certificate"},
		"with a DER file":     {content: a.cert + string(b.der), cas: "a", skipped: "-inform der"},
		"empty":               {err: "no PEM certificate"},
		"only a key":          {content: a.key, err: "no PEM certificate"},
		"DER":                 {content: string(a.der), err: "-inform der"},
		"PKCS7":               {content: encode("PKCS7", emptySequence), err: "openssl pkcs7"},
		"PKCS12":              {content: "\x30\x03\x02\x01\x03", err: "openssl pkcs12"},
		"none can be parsed":  {content: encode("CERTIFICATE", emptySequence), err: "cannot be parsed"},
		"truncated last":      {content: a.cert + b.cert[:100], err: "has no END line"},
		"truncated first":     {content: "\n" + b.cert[:100] + a.cert, err: "line 2: BEGIN CERTIFICATE has no END line"},
		"no first line":       {content: a.cert + strings.Join(lines[1:], ""), cas: "a", skipped: "has no BEGIN line"},
		"a line is missing":   {content: a.cert + lines[0] + lines[1] + strings.Join(lines[3:], ""), err: "is damaged"},
		"a character too odd": {content: a.cert + lines[0] + "?" + strings.Join(lines[1:], ""), err: "is damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			path := write(t.TempDir(), "ca.pem", c.content)
			var r Reader
			cas, err := r.CAFile(path)
			expectMessage(t, "the error", err, path, c.err)
			expectMessage(t, "what is skipped", errors.Join(r.Skipped...), path, c.skipped)
			if names(cas) != c.cas {
				t.Errorf("got the CAs %q, want %q", names(cas), c.cas)
			}
		})
	}
}

func TestKeyPairs(t *testing.T) {
	rsaKey, ecKey := must(rsa.GenerateKey(rand.Reader, 1024)), must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	withRSA, withEC, other := identityWith("rsa", rsaKey), identityWith("ec", ecKey), newIdentity("other")
	withEd := identityWith("ed", ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	weak := identityWith("weak", must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader)))
	sec1 := encode("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(ecKey)))
	const key, cert = "key.pem", "cert.pem"
	for name, c := range map[string]struct{ cert, key, file, err string }{
		"PKCS8":                {cert: withRSA.cert, key: withRSA.key},
		"PKCS1":                {cert: withRSA.cert, key: encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey))},
		"openssl ecparam":      {cert: withEC.cert, key: encode("EC PARAMETERS", []byte{6, 0}) + sec1},
		"Ed25519":              {cert: withEd.cert, key: withEd.key},
		"damage after the key": {cert: withEd.cert, key: withEd.key + withEd.cert[:100]},
		"truncated key":        {withEC.cert, sec1[:100], key, "no END line"},
		"encrypted":            {withEC.cert, encode("ENCRYPTED PRIVATE KEY", []byte{0}), key, "is encrypted"},
		"encrypted, legacy":    {withEC.cert, strings.Replace(sec1, "\n", "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n", 1), key, "is encrypted"},
		"OpenSSH":              {withEC.cert, encode("OPENSSH PRIVATE KEY", []byte{0}), key, "unsupported kind"},
		"P-224":                {weak.cert, weak.key, key, "unsupported kind"},
		"DER":                  {withRSA.cert, string(x509.MarshalPKCS1PrivateKey(rsaKey)), key, "binary"},
		"no key":               {withEC.cert, withEC.cert, key, "no PEM private key"},
		"swapped":              {withEC.key, withEC.cert, cert, "no PEM certificate"},
		"another's key":        {withEC.cert, other.key, key, "does not match"},
		"reversed chain":       {other.cert + withEC.cert, withEC.key, cert, "must come first"},
		"truncated chain":      {withEC.cert + other.cert[:100], withEC.key, cert, "no END line"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			pair, err := new(Reader).KeyPair(write(dir, cert, c.cert), write(dir, key, c.key))
			expectMessage(t, "the error", err, filepath.Join(dir, c.file), c.err)
			if err == nil && (pair.Leaf == nil || pair.PrivateKey == nil) {
				t.Errorf("the pair is incomplete: %+v", pair)
			}
		})
	}
}

func TestADirectoryAsTheKubeletMountsIt(t *testing.T) {
	dir := t.TempDir()
	_, err := new(Reader).CADir(dir, "")
	expectMessage(t, "the error", err, dir, "no file in")

	version := filepath.Join(dir, "..2027_01_04")
	must(0, os.Mkdir(version, 0o700))
	write(version, "ca.crt", newIdentity("ca").cert)
	write(version, "unlisted.crt", newIdentity("unlisted").cert)
	write(dir, "README", "The CAs.")
	must(0, os.Symlink("..2027_01_04", filepath.Join(dir, "..data")))
	must(0, os.Symlink("..data/ca.crt", filepath.Join(dir, "ca.crt")))
	must(0, os.Symlink("..data/gone.crt", filepath.Join(dir, "gone.crt")))
	var r Reader
	if cas, err := r.CADir(dir, ""); names(cas) != "ca" || err != nil || len(r.Skipped) != 2 {
		t.Fatalf("got the CAs %q, error %v, skipped %v", names(cas), err, r.Skipped)
	}
	expectMessage(t, "what is skipped", r.Skipped[0], "README", "no PEM certificate")
	expectMessage(t, "what is skipped", r.Skipped[1], "gone.crt", "does not exist")

	path := write(dir, "cut.crt", newIdentity("whole").cert+newIdentity("cut").cert[:100])
	_, err = r.CADir(dir, "")
	expectMessage(t, "the error", err, path, "no END line")
}
