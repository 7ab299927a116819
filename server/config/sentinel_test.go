package config_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/config"
)

func TestSentinelAddressIsReachable(t *testing.T) {
	const member = " --cluster-addr :7001 --cluster-advertise pod-0.svc:7001 --cluster-secret s"
	for flags, want := range map[string]string{
		"--sentinel-addr :7002":                                    ":7002",
		"--sentinel-addr 127.0.0.1:0":                              "127.0.0.1:7009",
		"--sentinel-addr 0.0.0.0:7002" + member:                    "pod-0.svc:7002",
		"--sentinel-addr :7002 --client-advertise out:80" + member: "out:7002",
	} {
		c, err := config.Load(flagSet(t, strings.Fields(flags)...))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.SentinelAddress("127.0.0.1:7009"); got != want {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}
