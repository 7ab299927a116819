//go:build gate

package cluster

import (
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestSentinelPortWithTLSAndItsOwnPassword(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("client", nil)
	addr, secure := ports.Reserve(t), ca.Config("client")
	node.NewServer(t, t.TempDir(), "--sentinel-addr", addr, "--sentinel-name", "jobs", "--sentinel-password", "first", "--requirepass", "second",
		"--tls-addr", "127.0.0.1:0", "--tls-cert-file", ca.Path("node.pem"), "--tls-key-file", ca.Path("node.key"), "--tls-ca-cert-file", ca.Path("ca.pem"))

	if err := node.PlainClient(t, addr).Do(t.Context(), "AUTH", "second").Err(); !redis.HasErrorPrefix(err, "WRONGPASS") {
		t.Errorf("AUTH with the password of the data port: %v", err)
	}
	writer := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "jobs", SentinelAddrs: []string{addr}, SentinelPassword: "first", Password: "second", TLSConfig: secure, ReadTimeout: waittest.Patience,
	})
	defer writer.Close()
	if err := writer.Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	if shown := writer.ConfigGet(t.Context(), "sentinel-*").Val(); shown["sentinel-name"] != "jobs" || shown["sentinel-password"] != "" {
		t.Errorf("CONFIG GET shows %v", shown)
	}
	reader, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{addr}, Password: "second", TLSConfig: secure,
		Sentinel: rueidis.SentinelOption{MasterSet: "jobs", Password: "first", TLSConfig: secure},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if got, err := reader.Do(t.Context(), reader.B().Get().Key("k").Build()).ToString(); got != "v" {
		t.Errorf("GET: %q, %v", got, err)
	}
}
