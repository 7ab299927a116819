package config_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/config"
)

func TestSentinelConfAsYAML(t *testing.T) {
	const monitor = "sentinel monitor shop 10.0.0.5 6379 2\nsentinel auth-pass shop of-the-master\ndir /tmp\n"
	for _, row := range []struct{ name, lines, addr, password, note string }{
		{"defaults", "", ":26379", "", "millrace import"},
		{"address", "port 5000\nbind 10.0.0.7", "10.0.0.7:5000", "", "every node"},
		{"password", `requirepass "a: b"`, ":26379", "a: b", "every node"},
		{"TLS", "port 0\ntls-port 5001", ":5001", "", "tls-addr"},
		{"two masters", "SENTINEL MONITOR cache 10.0.0.6 6379 2", ":26379", "", `its own cluster: ["cache"]`},
		{"users", "user ann on >secret +@all", ":26379", "", "ACL users are not converted"},
	} {
		t.Run(row.name, func(t *testing.T) {
			text, err := config.FromRedisConf(writeFile(t, monitor+row.lines))
			if err != nil || !strings.Contains(text, row.note) {
				t.Fatalf("%v, and no %q in\n%s", err, row.note, text)
			}
			c := load(t, "--config", writeFile(t, text))
			if c.SentinelAddr != row.addr || c.SentinelName != "shop" || c.SentinelPassword != row.password {
				t.Errorf("wrong Sentinel settings:\n%s", text)
			}
			if plain := config.Default(); c.Addr != plain.Addr || c.Dir != plain.Dir || c.RequirePass != "" {
				t.Errorf("the Sentinel's settings apply to the data:\n%s", text)
			}
		})
	}
}
