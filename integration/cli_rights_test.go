package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// documentedRules returns the ACL rules that a page of the manual gives a user.
func documentedRules(t *testing.T, page, user string) string {
	text, err := os.ReadFile(filepath.Join("../docs", page))
	must.OK(t, err)
	m := regexp.MustCompile(`ACL SETUSER ` + user + ` on >\S+ (.*)`).FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s has no user %s", page, user)
	}
	return string(m[1])
}

func TestDocumentedUsersCannotDisturbOtherClients(t *testing.T) {
	t.Parallel()
	sh := newShell(t, serve(t, t.TempDir()).Addr)
	for user, page := range map[string]string{"look": "run/console.md", "shop": "run/security.md", "worker": "reference/workers.md"} {
		sh.do("ACL SETUSER " + user + " on " + documentedRules(t, page, user))
		for _, command := range []string{"CLIENT PAUSE 1", "CLIENT KILL ID 1", "CLIENT LIST"} {
			if sh.do("ACL DRYRUN "+user+" "+command) == "OK" {
				t.Errorf("%s: %s may run %s", page, user, command)
			}
		}
	}
}

func TestCLIConsumesWithTheDocumentedWorker(t *testing.T) {
	onEachKind(t, "topic stream", func(sh *shell) {
		rules := strings.ReplaceAll(documentedRules(sh.T, "reference/workers.md", "worker"), "jobs", "s")
		sh.do("ACL SETUSER worker on >x " + rules)
		sh.do("XADD s * k 1")
		const consume = "millrace consume s -g crew --count 1 --exec true --user worker --password x "
		for flags, want := range map[string]string{
			"--ack-wait 50ms":  "--ack-wait must be from 100ms to 30d, not 50ms",
			"--max-attempts 5": "--ack-wait",
			"--ack-wait 30s --max-attempts 5 --dead-letter {s}.x": `"{s}.x"; allow both keys`,
		} {
			sh.start(consume+flags).exits(1, want)
			if groups := sh.do("XINFO GROUPS s"); groups != "[]" {
				sh.Fatalf("%s has left %s", flags, groups)
			}
		}
		if strings.HasSuffix(sh.Name(), "topic") {
			sh.succeeds("millrace group create s other --ack-wait 1s --max-attempts 1 --dead-letter elsewhere")
		}
		sh.succeeds(consume + "--ack-wait 30s --max-attempts 5")
		if info := sh.do("XQ.INFO s crew"); !strings.Contains(info, "DEADLETTER 5 {s}.dead") {
			sh.Errorf("the group lacks its settings: %s", info)
		}
	})
}

func TestCLIErrorsNameTheirCause(t *testing.T) {
	onEachKind(t, "stream", func(sh *shell) {
		sh.do("SET text v")
		sh.do("SET {t}.dead v")
		sh.do("SADD {s}.set v")
		sh.do("XGROUP CREATE s g 0 MKSTREAM")
		sh.do("XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}.dead")
		sh.do("ACL SETUSER ann on >x ~s ~s.importing-* +@all")
		sh.do("CONFIG SET proto-max-bulk-len 1mb")
		must.OK(sh, os.WriteFile(filepath.Join(sh.dir, "quote.csv"), []byte("a,b\n1,ok\n2,\"x\n3,y\n4,z\n"), 0o600))
		must.OK(sh, os.WriteFile(filepath.Join(sh.dir, "large"), fmt.Appendf(nil, "a\n%s\nb\n", strings.Repeat("x", 4<<20)), 0o600))
		sh.succeeds("millrace backup --to saved")
		const ann = " --user ann --password x"
		for line, want := range map[string]string{
			"dlq list s" + ann:                                    `"{s}.dead"; allow both keys with ACL SETUSER, the latter with read access`,
			"dlq redrive s -g g --yes" + ann:                      `"{s}.dead"; allow both keys`,
			"import --from saved --match s --replace" + ann:       `dead-letter streams ["{s}.dead"]`,
			"group create 'a}b' g --ack-wait 1s --max-attempts 1": "the same hash tag",
			"group create t g --ack-wait 1s --max-attempts 1":     `dead-letter key "{t}.dead" is a string`,
			"group set s g --dead-letter {s}.set":                 `dead-letter key "{s}.set" is a set`,
			"group set s g --rate 1/31d":                          "the window of --rate must be from 1ms to 30d, not 31d",
			"group pause s g --for 31d":                           "--for must be from 1ms to 30d, not 31d",
			"schedule add s n a=1 --every 500ms":                  "--every must be 1s or more, not 500ms",
			"schedule cancel text a --yes":                        `key "text" is not a stream`,
			"stream delete text":                                  `key "text" is not a stream`,
			"produce q --from quote.csv":                          "omit all of lines 3 to 5 with --skip 2",
			"produce h --from large":                              "line 2: a field of 4194304 bytes exceeds the server's setting proto-max-bulk-len",
		} {
			b := sh.start("millrace " + line)
			<-b.ended
			if b.ProcessState.Success() || !strings.Contains(b.output(), want) {
				sh.Errorf("%s: %v, want %q:\n%s", line, b.ProcessState, want, b.output())
			}
		}
		sh.succeeds("millrace produce q --from quote.csv --skip 2", "Skipping lines 3 to 5")
	})
}

func TestAPIBatchWithoutEXECIsForbidden(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	mustDo(t, p.client(), "ACL", "SETUSER", "shop", "on", ">sesame", "~*", "+xadd", "+multi")
	playAPI(t, p, "s", []apiStep{
		{"POST batches", `{"entries": [{"fields": {"k": 1}}, {"fields": {"k": 2}}]}`, 403, "'exec'"},
	}, "Authorization: Basic c2hvcDpzZXNhbWU=")
}

func TestMemoryWarningEndsWithItsLimit(t *testing.T) {
	t.Parallel()
	sh := newShell(t, serve(t, t.TempDir()).Addr)
	for _, step := range [][2]string{{"1mb", "true"}, {"0", "false"}} {
		sh.do("CONFIG SET maxmemory " + step[0])
		waittest.Until(t, "memory_low is "+step[1], func() bool {
			return strings.Contains(sh.do("MILLRACE OVERVIEW"), `"memory_low":`+step[1])
		})
	}
}
