package routes_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/messaging/bridge/routes"
)

const file = `connections: {shop: "redis://:${SECRET}@127.0.0.1:6379", events: "kafka://127.0.0.1:9092", mail: "amqp://127.0.0.1:5672/"}
routes:
  - name: large-orders
    from: {connection: shop, topics: [orders]}
    if: json.total > 100 && headers["region"] == "eu"
    to: {connection: events, topic: '"orders." + headers["region"]', key: json.customer, value: '{"id": json.id, "cents": json.total * 100}'}
`

func TestMistakesInFiles(t *testing.T) {
	for _, row := range []struct{ old, with, want string }{
		{"", "", ""},
		{"events:", "evnts:", "x:6: route large-orders: unknown connection events: did you mean evnts?"},
		{"kafka:", "kafak:", "x:1: connection events: unknown scheme kafak://: did you mean kafka://?"},
		{"kafka:", "http:", "x:1: connection events: unknown scheme http://: supported schemes are amqp, amqps, jetstream, kafka, kafkas, nats, redis, rediss"},
		{"SECRET}@", "SECRT}@", "x:1: connection shop: environment variable SECRT is not set"},
		{":6379", ":port", "x:1: connection shop: expected a host and port after redis://, such as 127.0.0.1:6379; in a password, write %40 for @ and %2F for /"},
		{":6379", ":6379?rember=1h", "x:1: connection shop: redis: unexpected option: rember"},
		{":6379", ":6379?remember=720h", ""},
		{":6379", ":6379?remember=30d", ""},
		{":6379", ":6379?remember=721h", "x:1: connection shop: remember is 721h, but must be between 1s and 720h (30 days)"},
		{":6379", ":6379?remember=500ms", "x:1: connection shop: remember is 500ms, but must be between 1s and 720h (30 days)"},
		{":9092", ":9092?tls=yes", "x:1: connection events: kafka:// has no option tls"},
		{"  if:", "  iff:", "x:5: a route: unknown key iff: did you mean if?"},
		{"{connection: shop, topics: [orders]}", "shop", "x:4: route large-orders: from must be a mapping with the keys connection, topics"},
		{"topics: [orders]", "topics: orders", "x:4: route large-orders: topics must be a list with at least one element"},
		{"topics: [orders]", "topics: []", "x:4: route large-orders: topics must be a list with at least one element"},
		{", topics: [orders]", "", "x:4: route large-orders: from: topics is missing"},
		{"connection: shop, topics: [orders]", "connection: mail, topics: [orders.*]", "x:4: route large-orders: the bridge cannot discover topics in RabbitMQ: list each topic instead of orders.*"},
		{"json.total > 100", "jsn.total > 100", "x:5: route large-orders: if, column 1: unknown name jsn: did you mean json?"},
		{"json.total > 100", "any(json.items, #.n > 1)", "x:5: route large-orders: if, column 15: unexpected token EOF. In YAML, # starts a comment: put the expression in quotes"},
		{`'{"id": json.id, "cents": json.total * 100}'`, `{"id": json.id}`, `x:6: route large-orders: value: put the expression in quotes, as in '{"id": json.id}'`},
		{"large-orders", "large orders", "x:3: a route name may contain only letters, digits, - and _"},
		{"routes:\n", "routes:\n  - {name: large-orders, from: {connection: shop, topics: [a]}, to: {connection: shop, topic: '\"b\"'}}\n", "x:4: duplicate route name large-orders: names must be unique because a route's position in its source is stored under its name"},
		{`events, topic: '"orders." + headers["region"]'`, `shop, topic: '"orders"'`, "x:3: route large-orders: routing loop: the route would read its own output from orders"},
		{"routes:", "rutes:", "x:2: the file: unknown key rutes: did you mean routes?\nx:1: the file: routes is missing"},
		{"routes:", "routes: [", "x: line 2: did not find expected node content"},
		{file, file + "---\n" + file, "x: line 7: a second YAML document begins: put all routes in one document"},
		{file, "\ufeff---\r\n" + file + "---\r\n", ""},
		{file, "# nothing\n", "x is empty: it must define connections and routes"},
	} {
		_, err := routes.Read("x", []byte(strings.Replace(file, row.old, row.with, 1)), func(name string) (string, bool) { return "pw/d@x", name == "SECRET" })
		got := ""
		if err != nil {
			got = err.Error()
		}
		if got != row.want {
			t.Errorf("%s in place of %s\n got %s\nwant %s", row.with, row.old, got, row.want)
		}
		if strings.Contains(got, "pw") {
			t.Error("the error has the password")
		}
	}
}
