package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// documentedRules returns the ACL rules that a page of the manual gives a user.
func documentedRules(t *testing.T, page, user string) string {
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	must.OK(t, err)
	m := regexp.MustCompile(`ACL SETUSER ` + user + ` on >\S+ (.*)`).FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s has no user %s", page, user)
	}
	return string(m[1])
}

func TestDocumentedUsersCannotDisturbOtherClients(t *testing.T) {
	t.Parallel()
	sh := node.NewShell(t, node.NewServer(t, t.TempDir()).Addr)
	for user, page := range map[string]string{"look": "run/console.md", "shop": "run/security.md", "worker": "build/workers.md"} {
		sh.Do("ACL SETUSER " + user + " on " + documentedRules(t, page, user))
		for _, command := range []string{"CLIENT PAUSE 1", "CLIENT KILL ID 1", "CLIENT LIST"} {
			if sh.Do("ACL DRYRUN "+user+" "+command) == "OK" {
				t.Errorf("%s: %s may run %s", page, user, command)
			}
		}
	}
}

func TestCLIConsumesWithTheDocumentedWorker(t *testing.T) {
	onEachKind(t, "topic stream", func(sh *node.Shell) {
		rules := strings.ReplaceAll(documentedRules(sh.T, "build/workers.md", "worker"), "jobs", "s")
		sh.Do("ACL SETUSER worker on >x " + rules)
		sh.Do("XADD s * k 1")
		const consume = "millrace consume s -g crew --count 1 --exec true --user worker --password x "
		for flags, want := range map[string]string{
			"--ack-wait 50ms":  "--ack-wait must be from 100ms to 30d, not 50ms",
			"--max-attempts 5": "--ack-wait",
			"--ack-wait 30s --max-attempts 5 --dead-letter {s}.x": `"{s}.x"; allow both keys`,
		} {
			sh.Start(consume+flags).Exits(1, want)
			if groups := sh.Do("XINFO GROUPS s"); groups != "[]" {
				sh.Fatalf("%s has left %s", flags, groups)
			}
		}
		if strings.HasSuffix(sh.Name(), "topic") {
			sh.Succeeds("millrace group create s other --ack-wait 1s --max-attempts 1 --dead-letter elsewhere")
		}
		sh.Succeeds(consume + "--ack-wait 30s --max-attempts 5")
		if info := sh.Do("XQ.INFO s crew"); !strings.Contains(info, "DEADLETTER 5 {s}.dead") {
			sh.Errorf("the group lacks its settings: %s", info)
		}
	})
}

func TestCLIErrorsNameTheirCause(t *testing.T) {
	onEachKind(t, "stream", func(sh *node.Shell) {
		sh.Do("SET text v")
		sh.Do("SET {t}.dead v")
		sh.Do("SADD {s}.set v")
		sh.Do("XGROUP CREATE s g 0 MKSTREAM")
		sh.Do("XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}.dead")
		sh.Do("ACL SETUSER ann on >x ~s ~s.importing-* +@all")
		sh.Do("CONFIG SET proto-max-bulk-len 1mb")
		must.OK(sh, os.WriteFile(filepath.Join(sh.Dir, "quote.csv"), []byte("a,b\n1,ok\n2,\"x\n3,y\n4,z\n"), 0o600))
		must.OK(sh, os.WriteFile(filepath.Join(sh.Dir, "large"), fmt.Appendf(nil, "a\n%s\nb\n", strings.Repeat("x", 4<<20)), 0o600))
		sh.Succeeds("millrace backup --to saved")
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
			b := sh.Start("millrace " + line)
			<-b.Ended
			if b.ProcessState.Success() || !strings.Contains(b.Output(), want) {
				sh.Errorf("%s: %v, want %q:\n%s", line, b.ProcessState, want, b.Output())
			}
		}
		sh.Succeeds("millrace produce q --from quote.csv --skip 2", "Skipping lines 3 to 5")
	})
}

func TestMemoryWarningEndsWithItsLimit(t *testing.T) {
	t.Parallel()
	sh := node.NewShell(t, node.NewServer(t, t.TempDir()).Addr)
	for _, step := range [][2]string{{"1mb", "true"}, {"0", "false"}} {
		sh.Do("CONFIG SET maxmemory " + step[0])
		waittest.Until(t, "memory_low is "+step[1], func() bool {
			return strings.Contains(sh.Do("MILLRACE OVERVIEW"), `"memory_low":`+step[1])
		})
	}
}
