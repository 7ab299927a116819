package standalone

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestRejectedSecretsAreRedacted(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--slowlog-log-slower-than", "0")
	c := p.Client()
	for _, line := range []string{
		"CONFIG SET backup-key AGE-SECRET-KEY-1SESAME", "CONFIG SET timeout 7 backup-key AGE-SECRET-KEY-1SESAME", "CONFIG SET requirepas SESAME",
		"CONFIG SET backup-to s3://key:SESAME@bucket/path?endpoint=127.0.0.1:1", "ACL SETUSER ann on >SESAME +nonsense", "ACL SETUSER ann on SESAME",
	} {
		if node.CodeOf(c, redisconn.Args(strings.Fields(line))...) == "" {
			t.Errorf("%s is accepted", line)
		}
	}
	node.MustDo(t, c, "CONFIG", "SET", "tls-key-file", "-----BEGIN PRIVATE KEY-----SESAME") // accepted, as TLS is off
	node.MustDo(t, c, "MILLRACE", "MARK", "rotated to AGE-SECRET-KEY-1SESAME12")
	node.MustDo(t, c, "CONFIG", "SET", "timeout", "9")
	waittest.Until(t, "the last command in the log", func() bool { return strings.Contains(p.Log(), "CONFIG SET timeout 9") })
	for where, text := range map[string]any{
		"log":      p.Log(),
		"SLOWLOG":  node.MustDo(t, c, "SLOWLOG", "GET", -1),
		"OVERVIEW": node.MustDo(t, c, "MILLRACE", "OVERVIEW"),
		"HISTORY":  node.MustDo(t, c, "MILLRACE", "HISTORY", "-", "+", 10),
	} {
		if strings.Contains(fmt.Sprint(text), "SESAME") {
			t.Errorf("a secret is in %s: %v", where, text)
		}
	}
}

func TestOverviewShowsRulesOnlyToThoseWhoMayListUsers(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "ACL", "SETUSER", "look", "on", ">sesame", "+millrace|overview", "+@connection")
	node.MustDo(t, c, "ACL", "SETUSER", "ann", "on", "~payroll:*")
	waittest.Until(t, "the rule in the overview", func() bool { return strings.Contains(fmt.Sprint(node.MustDo(t, c, "MILLRACE", "OVERVIEW")), "payroll") })
	if text := fmt.Sprint(node.MustDo(t, p.ClientAs("look", "sesame"), "MILLRACE", "OVERVIEW")); strings.Contains(text, "payroll") {
		t.Errorf("a user who may not list users reads their rules: %s", text)
	}
}
