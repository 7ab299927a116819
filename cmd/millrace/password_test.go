package main

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func savedFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestPasswordFilesAsEditorsSaveThem(t *testing.T) {
	for text, want := range map[string]string{
		"pw": "pw", "\ufeffpw\r\n": "pw", "pw\rsecond line": "pw", "\xff\xfep\x00w\x00\r\x00\n\x00": "pw",
		" p w \n": " p w ", // spaces can be part of a password
	} {
		if got, err := firstLine(savedFile(t, text)); err != nil || got != want {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestCertificatesWithAByteOrderMark(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	pair := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	save := func(kind string, b []byte) string {
		return savedFile(t, "\ufeff"+string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b})))
	}
	cert := save("CERTIFICATE", pair.Certificate[0])
	o := connection{authority: cert, cert: cert, key: save("PRIVATE KEY", key)}
	if _, err := o.tlsConfig(); err != nil {
		t.Error(err)
	}
}
