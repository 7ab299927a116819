package backup_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup"
)

// public is the public key for testdata/key.txt.
const public = "age1trglewfggrcw4402jv4dn9ckk4a8syrkkyxk7en63vvyzvk9zeeqa33zu8"

func TestGoldenEncryptedBackup(t *testing.T) {
	const path, secret = "testdata/backup-3.golden", "the number of a card"
	var made bytes.Buffer
	link := &backup.Link{Chain: "c1", File: 7, Dealt: 1, Partitions: []backup.Linked{{Index: 9, Term: 1<<62 + 1}}}
	w, err := backup.NewWriter(&made, backup.Head{Version: "0.3.0", Level: 3, Partitions: 1, Databases: 16, Key: public, Log: link})
	if err == nil {
		err = errors.Join(w.Partition(0, 9), w.Section(1, []byte(secret)), w.Close())
	}
	if err == nil && *update {
		err = os.WriteFile(path, made.Bytes(), 0o644)
	}
	golden, unread := os.ReadFile(path)
	keys, keyless := backup.ReadKeys("testdata/key.txt")
	must.OK(t, errors.Join(err, unread, keyless))
	for _, file := range [][]byte{golden, made.Bytes()} {
		if _, err := backup.NewReader(bytes.NewReader(file)); !errors.Is(err, backup.ErrKey) || bytes.Contains(file, []byte(secret)) {
			t.Errorf("it can be read without the key: %v", err)
		}
		r, err := keys.NewReader(bytes.NewReader(file))
		must.OK(t, err)
		_, _, err = r.Partition()
		_, body, failed := r.Next()
		if l := r.Head().Log; err != nil || failed != nil || string(body) != secret || l.File != 7 || l.Partitions[0] != link.Partitions[0] {
			t.Errorf("%q, %+v, %v, %v", body, l, err, failed)
		}
	}
}

func TestWrongKeysAreNotRepeated(t *testing.T) {
	text, err := os.ReadFile("testdata/key.txt")
	must.OK(t, err)
	private := string(text[bytes.Index(text, []byte("AGE-SECRET")):])
	if err := backup.CheckKey(private); err == nil || !strings.Contains(err.Error(), "not the private key") || strings.Contains(err.Error(), private[16:30]) {
		t.Errorf("a private key as backup-key: %v", err)
	}
	cut := filepath.Join(t.TempDir(), "cut")
	must.OK(t, os.WriteFile(cut, []byte(private[:50]), 0o600))
	if _, err := backup.ReadKeys(cut); err == nil || strings.Contains(err.Error(), private[16:30]) {
		t.Errorf("a key that is cut off: %v", err)
	}
}

func TestKeyFilesAsPeopleSaveThem(t *testing.T) {
	text, err := os.ReadFile("testdata/key.txt")
	must.OK(t, err)
	for name, end := range map[string]string{
		"trailing spaces": " \t\n", "indented": "\n  ", "Windows": " \r\n", "blank lines": "\n \n", "pasted from a page": "\u00a0\u200b\n", "concatenated": "\n\ufeff",
	} {
		file := filepath.Join(t.TempDir(), "key.txt")
		must.OK(t, os.WriteFile(file, []byte("\ufeff"+strings.ReplaceAll("\n"+string(text), "\n", end)), 0o600))
		if keys, err := backup.ReadKeys(file); err != nil || strings.Join(keys.Public(), " ") != public {
			t.Errorf("%s: %v, %v", name, keys.Public(), err)
		}
	}
}
