package millrace_test

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestOpenRejectsABadURLWithoutItsPassword(t *testing.T) {
	const malformed, sentinel = "percent-encoded", "redis://:SESAME@host?master_name=m"
	for url, want := range map[string]string{
		"127.0.0.1:7000":                     malformed,
		"ann:SESAME@host":                    malformed,
		"redis://:SESAME%zz@host":            malformed,
		"redis://:SESAME/x@host":             malformed,
		"redis://:12/SESAME@host":            malformed,
		"redis://:12?SESAME@host":            malformed,
		"redis://:a@b/SESAME@host":           malformed,
		"redis://:SESAME@host:port":          malformed,
		sentinel + "&password=a&SESAME":      malformed,
		sentinel + "&password=SESAME%":       malformed,
		sentinel + "&password=SESAME;x":      malformed,
		sentinel + "&password=SESAME@&pool=": malformed,

		"sentinel://:SESAME@host":                 "scheme: sentinel",
		"redis://:SESAME@host/one":                "database number",
		"redis://:SESAME@a,b:7000":                "addr=host:port",
		"redis://host?password=SESAME":            "need master_name",
		"redis://:SESAME@host?master_name=":       "master_name is empty",
		"unix://:SESAME@/socket?master_name=m":    "need redis://",
		sentinel + "&addr=other":                  `"other" is not host:port`,
		sentinel + "&addr=other:70000":            "is not host:port",
		sentinel + "&password=SESAME@&pool=1":     "unexpected option: pool",
		sentinel + "&replica_only=true":           "unexpected option: replica_only",
		sentinel + "&ssl_ca_certs=ca.pem":         "need rediss://",
		"rediss://:SESAME@host?ssl_ca_certs=none": "ssl_ca_certs: open none",
		"rediss://host?ssl_ca_certs=doc.go":       "no PEM certificate",
		"rediss://host?ssl_certfile=doc.go":       "ssl_certfile and ssl_keyfile",
		"rediss://host?ssl_keyfile=doc.go":        "needs ssl_certfile",
	} {
		_, err := millrace.Open(url)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "SESAME") {
			t.Errorf("%s: got %q, want %q without the password", url, text, want)
		}
	}
}

func TestOpenReadsAPlainURLAsGoRedisDoes(t *testing.T) {
	describe := func(o *redis.Options) string {
		return fmt.Sprintf("%q", []any{o.Network, o.Addr, o.Username, o.Password, fmt.Sprint(o.DB, o.PoolSize, o.TLSConfig != nil), o.ClientName})
	}
	for _, url := range []string{
		"redis://?pool_size=3",
		"redis://ann:a%2Fb@c%25@[::1]:7000/2?pool_size=3&client_name=a%20b",
		"rediss://:secret@host?db=4&skip_verify=true&pool_size=3&a;b",
		"unix://ann:secret@/run/a%20b.sock?db=1&pool_size=3",
	} {
		want := describe(must.Get(redis.ParseURL(url))(t))
		if got := describe(mustOpen(t, url).Client().(*redis.Client).Options()); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

// startWithSentinel starts a cluster of one node, and returns the addresses of the node and its Sentinel.
func startWithSentinel(t *testing.T, change func(*config.Config)) (node, sentinel string) {
	sentinel = ports.Reserve(t)
	n := nodetest.Start(t, vfs.NewMem(), servertest.Clustered, change, func(c *config.Config) {
		c.SentinelAddr = sentinel
		c.SentinelPassword = "watch"
	})
	c := redis.NewSentinelClient(&redis.Options{Addr: sentinel, Password: "watch"})
	defer c.Close()
	waittest.NoError(t, func() error { return c.GetMasterAddrByName(t.Context(), "mymaster").Err() })
	return n.Addr, sentinel
}

// frozenAddr returns an address that accepts connections and never replies.
func frozenAddr(t *testing.T) string {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func publishOrder(t *testing.T, b *millrace.Broker) error {
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	return (&messaging.Producer{Broker: b}).Publish(ctx, messaging.Message{Topic: "orders"})
}

func TestOpenFindsTheMasterQuietly(t *testing.T) {
	node, sentinel := startWithSentinel(t, func(c *config.Config) { c.RequirePass = "root" })
	owner := mustOpen(t, "redis://:root@"+node+"/3").Client()
	must.OK(t, owner.ACLSetUser(t.Context(), "shop", "on", ">a&b", "~orders", "+@stream", "+@connection", "-@dangerous").Err())
	log := &logCounter{t: t}
	redis.SetLogger(log)
	defer logging.Enable()
	for name, url := range map[string]string{
		"password":              "redis://:watch@" + sentinel + "/3?master_name=mymaster&password=root",
		"user":                  "redis://default:watch@" + sentinel + "?master_name=mymaster&username=shop&password=a%26b&db=3",
		"first Sentinel dead":   "redis://:watch@" + ports.Reserve(t) + "/3?master_name=mymaster&password=root&addr=" + sentinel,
		"first Sentinel frozen": "redis://:watch@" + frozenAddr(t) + "/3?master_name=mymaster&password=root&addr=" + sentinel,
		"first node dead":       "redis://shop:a%26b@" + ports.Reserve(t) + "/3?addr=" + node,
		"first node frozen":     "redis://:root@" + frozenAddr(t) + "/3?addr=" + node,
	} {
		must.OK(t, owner.Del(t.Context(), "orders").Err())
		if err := publishOrder(t, mustOpen(t, url)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if n := owner.XLen(t.Context(), "orders").Val(); n != 1 {
			t.Errorf("%s: database 3 has %d entries, want 1", name, n)
		}
	}
	err := mustOpen(t, "redis://"+ports.Reserve(t)+"?master_name=m").Publish(t.Context(), messaging.Message{Topic: "orders"})
	if messaging.Classify(err) != messaging.Blameless || !strings.Contains(err.Error(), `no Sentinel returned the master "m"`) {
		t.Errorf("while the Sentinels are down: %v", err)
	}
	if n := log.lines.Load(); n > 0 {
		t.Errorf("go-redis has written %d lines", n)
	}
}

func TestWrongSentinelSettingsArePermanentErrors(t *testing.T) {
	t.Parallel()
	node, sentinel := startWithSentinel(t, func(c *config.Config) { c.RequirePass = "root" })
	for url, want := range map[string]string{
		"redis://" + sentinel + "?master_name=mymaster":                        sentinel + ": NOAUTH",
		"redis://:SESAME@" + sentinel + "?master_name=mymaster":                sentinel + ": WRONGPASS",
		"redis://:watch@" + sentinel + "?master_name=other":                    "sentinel-name",
		"redis://:root@" + node + "?master_name=mymaster":                      "not a Sentinel",
		"redis://:watch@" + sentinel + "?master_name=mymaster":                 "NOAUTH",
		"redis://:watch@" + sentinel + "?master_name=mymaster&password=SESAME": "WRONGPASS",
		"redis://:SESAME@" + node + "?addr=" + node:                            "WRONGPASS",
	} {
		err := mustOpen(t, url).Publish(t.Context(), messaging.Message{Topic: "orders"})
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "SESAME") {
			t.Errorf("%s: got %q, want %q without the password", url, text, want)
		}
		if messaging.Classify(err) != messaging.Hopeless {
			t.Errorf("%s: %v is not permanent", url, err)
		}
	}
}

func TestOpenUsesTLSForSentinelsAndNodes(t *testing.T) {
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("shop", nil)
	secure := ports.Reserve(t)
	_, sentinel := startWithSentinel(t, func(c *config.Config) {
		c.TLSAddr = secure
		c.TLSCert, c.TLSKey, c.TLSCA = ca.Path("node.pem"), ca.Path("node.key"), ca.Path("ca.pem")
	})
	identity := "ssl_certfile=" + ca.Path("shop.pem") + "&ssl_keyfile=" + ca.Path("shop.key")
	trust := "&ssl_ca_certs=" + ca.Path("ca.pem")
	// The certificate is not valid for the first host's name.
	otherName := strings.Replace(ports.Reserve(t), "127.0.0.1", "localhost", 1)
	for _, url := range []string{
		"rediss://" + secure + "?" + identity + trust,
		"rediss://" + otherName + "?addr=" + secure + "&" + identity + trust,
		"rediss://:watch@" + otherName + "?master_name=mymaster&addr=" + sentinel + "&" + identity + trust,
	} {
		if err := publishOrder(t, mustOpen(t, url)); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
	b := mustOpen(t, "rediss://:watch@"+sentinel+"?master_name=mymaster&"+identity)
	_, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders"}})
	if !errors.As(err, new(x509.UnknownAuthorityError)) || messaging.Classify(err) != messaging.Hopeless {
		t.Errorf("with an unknown authority: %v", err)
	}
}

func TestOpenLogsInAsAUserWithoutAPassword(t *testing.T) {
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("shop", nil)
	secure := ports.Reserve(t)
	plain := nodetest.Start(t, vfs.NewMem(), func(c *config.Config) {
		c.TLSAddr = secure
		c.TLSCert, c.TLSKey, c.TLSCA = ca.Path("node.pem"), ca.Path("node.key"), ca.Path("ca.pem")
		c.TLSAuthClients, c.TLSAuthClientsUser = config.TLSAuthOptional, config.TLSUserCN
	}).Addr
	owner := mustOpen(t, "redis://"+plain).Client()
	must.OK(t, owner.ACLSetUser(t.Context(), "ann", "on", "nopass", "+@all").Err())
	must.OK(t, owner.ACLSetUser(t.Context(), "shop", "on", "+@all").Err())

	trusted := secure + "?ssl_ca_certs=" + ca.Path("ca.pem")
	certified := trusted + "&ssl_certfile=" + ca.Path("shop.pem") + "&ssl_keyfile=" + ca.Path("shop.key")
	for url, want := range map[string]string{
		"redis://" + plain:                                    "default",
		"redis://ann@" + plain:                                "ann",
		"redis://ann:@" + plain:                               "ann",
		"redis://ann@" + plain + "?addr=" + plain:             "ann",
		"redis://ann@" + plain + "?auth_empty_password=false": "default",
		"rediss://ann@" + trusted:                             "ann",
		"rediss://shop@" + certified:                          "shop",
		"rediss://shop@" + certified + "&addr=" + secure:      "shop",
		"rediss://ann:any@" + certified:                       "ann",
	} {
		if got, err := mustOpen(t, url).Client().Do(t.Context(), "ACL", "WHOAMI").Text(); got != want {
			t.Errorf("%s: got %q, %v, want %s", url, got, err, want)
		}
	}
	if denied := must.Get(owner.Do(t.Context(), "ACL", "LOG").Slice())(t); len(denied) > 0 {
		t.Errorf("the ACL log has %v", denied)
	}

	err := publishOrder(t, mustOpen(t, "redis://nobody@"+plain))
	if !strings.Contains(fmt.Sprint(err), "WRONGPASS") {
		t.Errorf("as an unknown user: got %v, want WRONGPASS", err)
	}
}

func TestOpenLogsInToASentinelWithoutAPassword(t *testing.T) {
	t.Parallel()
	program := redistest.Program(t)
	master := redistest.Serve(t, program, "--user", "bob", "on", "nopass", "+@all")
	const monitor = "user default off\nuser ann on nopass +@all\nsentinel monitor shop %s 1"
	sentinel, _ := redistest.ServeConfig(t, program, fmt.Sprintf(monitor, strings.Replace(master, ":", " ", 1)), "--sentinel")

	b := mustOpen(t, "redis://ann@"+sentinel+"?master_name=shop&username=bob")
	if got, err := b.Client().Do(t.Context(), "ACL", "WHOAMI").Text(); got != "bob" {
		t.Errorf("got %q, %v, want bob", got, err)
	}
}

func TestOpenFollowsARedisSentinel(t *testing.T) {
	t.Parallel()
	program := redistest.Program(t)
	first := redistest.Serve(t, program, "--requirepass", "root")
	second := redistest.Serve(t, program, "--requirepass", "root")
	const monitor = "user default off\nuser ann on >watch +@all\nsentinel monitor shop %s 1"
	sentinel, _ := redistest.ServeConfig(t, program, fmt.Sprintf(monitor, strings.Replace(first, ":", " ", 1)), "--sentinel")
	b := mustOpen(t, "redis://ann:watch@"+sentinel+"?master_name=shop&password=root")
	must.OK(t, publishOrder(t, b))

	admin := redis.NewSentinelClient(&redis.Options{Addr: sentinel, Username: "ann", Password: "watch"})
	defer admin.Close()
	host, port, _ := net.SplitHostPort(second)
	must.OK(t, admin.Remove(t.Context(), "shop").Err())
	must.OK(t, admin.Monitor(t.Context(), "shop", host, port, "1").Err())
	observer := mustOpen(t, "redis://:root@"+second).Client()
	waittest.Until(t, "the broker leaves the old master, which is still up", func() bool {
		must.OK(t, publishOrder(t, b))
		return observer.XLen(t.Context(), "orders").Val() > 0
	})
}

func TestOpenLeavesANodeThatRejectsWrites(t *testing.T) {
	t.Parallel()
	host, port, _ := net.SplitHostPort(ports.Reserve(t))
	replica := redistest.Serve(t, redistest.Program(t), "--replicaof", host, port)
	must.OK(t, publishOrder(t, mustOpen(t, "redis://"+replica+"?addr="+millracetest.Run(t).Addr)))
}

func TestOpenWorksOnAClusterThatRedirects(t *testing.T) {
	t.Parallel()
	nodes, _ := nodetest.ThreeNodes(t, func(c *config.Config) { c.Routing = config.RoutingRedirect })
	var redirected []string
	for _, n := range nodes {
		url := "redis://" + n.Addr
		b := openAs(t, url, "~* +@stream +@transaction +@connection -@dangerous")
		must.OK(t, publishOrder(t, b))
		b.Shards = 4
		m := messaging.Message{Topic: "sharded", Key: n.Addr}
		must.OK(t, (&messaging.Producer{Broker: b}).Publish(t.Context(), m, m))

		if err := openAs(t, url, "~* +@all -millrace|proxy").Client().XLen(t.Context(), "orders").Err(); err != nil {
			redirected = append(redirected, err.Error())
		}
	}
	if len(redirected) == 0 || !strings.HasSuffix(redirected[0], "the user needs +millrace|proxy") {
		t.Errorf("without the permission, the followers return %q", redirected)
	}
	b := mustOpen(t, "redis://"+nodes[2].Addr)
	receive(t, subscribe(t, b, messaging.Subscription{Topics: []string{"orders"}, Group: "g"}), len(nodes))
}

// Such a user needs no further permission on a server that forwards, or that leads all partitions.
func TestOpenWorksWithoutThePermissionToForward(t *testing.T) {
	t.Parallel()
	const rules = "~* +@all -millrace|proxy"
	redirecting := nodetest.Start(t, vfs.NewMem(), servertest.Clustered, func(c *config.Config) { c.Routing = config.RoutingRedirect })
	must.OK(t, publishOrder(t, openAs(t, "redis://"+redirecting.Addr, rules)))

	b := openAs(t, millracetest.Run(t).URL(), rules)
	must.OK(t, publishOrder(t, b))
	if denied := must.Get(b.Client().Do(t.Context(), "ACL", "LOG").Slice())(t); len(denied) > 0 {
		t.Errorf("the ACL log has %v", denied)
	}
}
