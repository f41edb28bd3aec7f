package remote

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCredentialFilesInEveryEncoding(t *testing.T) {
	https := httptest.NewTLSServer(nil)
	https.Close()
	key, err := x509.MarshalPKCS8PrivateKey(https.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	keyPEM := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	certPEM := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: https.Certificate().Raw}))

	wide := func(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") }
	for name, encode := range map[string]func(string) string{
		"BOM":         func(s string) string { return "\xef\xbb\xbf" + s },
		"UTF-16LE":    func(s string) string { return "\xff\xfe" + wide(s) + "\x00" },
		"UTF-16BE":    func(s string) string { return "\xfe\xff\x00" + wide(s) },
		"CRLF":        func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"CR":          func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
		"blank lines": func(s string) string { return "\n" + s + "  \n" },
	} {
		write := func(content string) string {
			path := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(path, []byte(encode(content)), 0o600); err != nil {
				t.Fatal(err)
			}
			return path
		}
		o := Options{PasswordFile: write("two words \n"), CACert: write(certPEM), Cert: write(certPEM), Key: write(keyPEM)}
		if password, err := o.password(); password != "two words " {
			t.Errorf("%s: the password is %q: %v", name, password, err)
		}
		if _, err := o.tlsConfig(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		o.PasswordFile = write("one\ntwo\n")
		if _, err := o.password(); err == nil || !strings.Contains(err.Error(), "single line") {
			t.Errorf("%s: two passwords give the error %v", name, err)
		}
	}
}

func TestADamagedCAFileIsRefusedByName(t *testing.T) {
	https := httptest.NewTLSServer(nil)
	defer https.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: https.Certificate().Raw})
	path := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(path, append(ca, ca[:100]...), 0o600); err != nil {
		t.Fatal(err)
	}
	o := Options{Addr: https.Listener.Addr().String(), CACert: path}
	if _, err := o.Dial(t.Context()); err == nil || !strings.Contains(err.Error(), path+": only 1 of its 2 PEM blocks") {
		t.Errorf("got the error %v", err)
	}
}
