package redact_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/redact"
)

func TestSecretsAreRemoved(t *testing.T) {
	for _, value := range []string{
		"valkey://:SESAME@host", "REDIS://ann:SESAME@host:6379", "redis://SESAME@host", "redis://host?password=SESAME",
		"redis://:open SESAME#/\"@x@host", ":SESAME@host", "ann:SESAME@host:6379", "s3://key:SESAME@bucket/dir", "redis:/:SESAME@host",
		"AGE-SECRET-KEY-1SESAME00", "age1abc,age-secret-key-1SESAME00", "-----BEGIN EC PRIVATE KEY-----\nSESAME",
	} {
		message := redact.Message(fmt.Sprintf("open %s: %q is invalid", value, value), []string{"--from=" + value})
		if !redact.IsSecret(value) || strings.Contains(redact.Value(value)+message, "SESAME") {
			t.Errorf("%q is shown as %q, and in a message as %q", value, redact.Value(value), message)
		}
	}
	if got := redact.Text(`open "s3://key:SESAME@bucket": denied`); got != `open "s3://(redacted)@bucket": denied` {
		t.Errorf("got %q", got)
	}
}

func TestOtherTextStays(t *testing.T) {
	for _, value := range []string{"redis://host:6379", "user:ann@example.com", "+@all", "age1abc", "/var/lib/a@b", "a=b", "storage-secret-key-file"} {
		if redact.IsSecret(value) {
			t.Errorf("%q is shown as %q", value, redact.Value(value))
		}
	}
}
