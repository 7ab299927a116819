package expression_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/expression"
)

var order = messaging.Message{
	ID: "7", Topic: "orders.eu", Key: "ann", Headers: map[string]string{"region": "eu", "n": "12"}, Time: time.Date(2026, 12, 23, 7, 0, 0, 0, time.UTC),
	Value: []byte(`{"id": 9007199254740993, "total": 19.99, "big": 1e999999999, "name": "Größe <1>", "paid": true, "none": null,
		"items": [{"price": 5, "tags": ["a"]}, {"price": 7.5, "tags": ["b", "c"]}]}`),
}

// evaluate returns the result as bytes, or the error.
func evaluate(t *testing.T, text string, m *messaging.Message) string {
	t.Helper()
	x, err := expression.Compile(text)
	if err != nil {
		return "not compiled: " + err.Error()
	}
	out, err := x.Bytes(&expression.Message{Message: m})
	if err != nil {
		return err.Error()
	}
	return string(out)
}

func TestExpressions(t *testing.T) {
	for _, row := range []struct{ text, want string }{
		// numbers are exact
		{`json.id`, `9007199254740993`},
		{`json.id + 1`, `9007199254740994`},
		{`json.id == 9007199254740992`, `false`},
		{`json.total * 100`, `1999`},
		{`{"id": json.id, "cents": json.total * 100}`, `{"cents":1999,"id":9007199254740993}`},
		{`0.1 + 0.2 == 0.3`, `true`},
		{`10 / 4`, `2.5`},
		{`10 / 3`, `3.3333333333333335`},
		{`-7 % 3`, `-1`},
		{`json.big`, `1e999999999`},
		{`json.big > 1`, `column 10: number is out of range for arithmetic`},
		{`round(json.total) + int("-3") + float(headers.n)`, `29`},
		{`round(-2.5)`, `-3`},
		{`1 / (json.items[0].price - 5)`, `column 3: division by zero`},

		// strings
		{`"orders." + headers["region"]`, `orders.eu`},
		{`json.name`, `Größe <1>`},
		{`[json.name]`, `["Größe <1>"]`},
		{`text startsWith "{" && topic matches "^orders\\.[a-z]+$"`, `true`},
		{`upper(key) + string(json.total)`, `ANN19.99`},
		{`replace(topic, ".", "-") + join(split("a,b", ","), ";")`, `orders-eua;b`},
		{`trim("__a_b_", "_") + trim(" c ") + trim("äöbä", "öä")`, `a_bcb`},
		{`split("a,b,c", ",", 2)`, `["a","b,c"]`},
		{`[split("a,b", ",", 0), split("a,b", ",", -1), split("ab", ""), split("", ",")]`, `[[],["a","b"],["a","b"],[""]]`},
		{`replace("aaa", "a", "b", 2) + replace("aa", "a", "b", 0) + replace("aa", "a", "b", -1)`, `bbaaabb`},
		{`replace("aaa", "a", "b", json.id) + replace("ab", "", "-")`, `bbb-a-b-`},
		{`split("a,b", ",", json.name)`, `column 24: expected a number, got a string`},
		{`json.name + 1`, `column 11: cannot add a string and a number: use float() to add numbers, or string() to concatenate strings`},
		{`time.Format("2006-01") + string(time.Unix())`, `2026-121798009200`},
		{`time`, `"2026-12-23T07:00:00Z"`},

		// missing values
		{`json.nothing`, `null`},
		{`json.nothing.more`, `column 14: cannot access a field or element of nil`},
		{`json.nothing?.more.still ?? "none"`, `none`},
		{`headers["nothing"]`, ``},
		{`json.items[-1].price`, `7.5`},
		{`json.items[9]`, `null`},
		{`json.nothing > 1`, `column 6: expected a number, got nil`},
		{`json.paid ? 1 : 2`, `1`},
		{`json.name ? 1 : 2`, `column 6: expected a boolean, got a string`},

		// lists and objects
		{`any(json.items, #.price > 7) and all(json.items, .price > 1)`, `true`},
		{`sum(json.items, .price) + len(json.items) + count(json.items, "b" in .tags)`, `15.5`},
		{`map(filter(json.items, len(filter(.tags, # == "c")) > 0), .price)`, `[7.5]`},
		{`find(json.items, .price == 5.0).tags`, `["a"]`},
		{`json.items[0] == {"tags": ["a"], "price": 5.00}`, `true`},
		{`keys(headers)`, `["n","region"]`},
		{`"region" in headers && !("x" in json)`, `true`},
		{`toJSON(json.none)`, `null`},

		// errors
		{`jsn.total > 1`, `not compiled: column 1: unknown name jsn: did you mean json?`},
		{`1 + orders`, `not compiled: column 5: unknown name orders: a string literal needs its own quotes, as in '"orders"'`},
		{`orders.eu`, `not compiled: column 1: unknown name orders: a string literal needs its own quotes, as in '"orders.eu"'`},
		{`order-events`, `not compiled: column 1: unknown name order: a string literal needs its own quotes, as in '"order-events"'`},
		{`shop:orders`, `not compiled: column 5: unexpected token Operator(":"): a string literal needs its own quotes, as in '"shop:orders"'`},
		{`topics.eu`, `not compiled: column 1: unknown name topics: did you mean topic? A string literal needs its own quotes, as in '"topics.eu"'`},
		{`["größe", orders.eu]`, `not compiled: column 11: unknown name orders: a string literal needs its own quotes, as in '"orders.eu"'`},
		{`headers["n"] > 5`, `not compiled: column 14: invalid operation: > (mismatched types string and int)`},
		{`json.total >`, `not compiled: column 12: unexpected token EOF`},
		{`text matches key`, `not compiled: column 14: the pattern of matches must be a string literal`},
		{`repeat(text, 1000)`, `not compiled: column 1: unknown name repeat: a string literal needs its own quotes, as in '"repeat"'`},
		{`1..1000`, `not compiled: column 2: operator .. is not supported`},
		{`text[0:2]`, `not compiled: column 5: slices such as [0:2] are not supported`},
		{`let x = 1; x`, `not compiled: column 5: variables (let) are not supported`},
		{`id; key`, `not compiled: column 1: sequences of expressions (;) are not supported`},
		{`map(json, #index)`, `not compiled: column 11: #index is not supported`},
		{`$env`, `not compiled: column 1: unknown name $env: a string literal needs its own quotes, as in '"$env"'`},
	} {
		if got := evaluate(t, row.text, &order); got != row.want {
			t.Errorf("%s\n got %s\nwant %s", row.text, got, row.want)
		}
	}
}

// A result preserves the bytes of the message, or is an error. It never has U+FFFD in their place.
func TestBinaryIsNotReplaced(t *testing.T) {
	const lost = "column 1: the result would lose bytes of the message that are not UTF-8"
	for _, row := range []struct{ text, value, want string }{
		{`text + key`, "\xff\ufffd", "\xff\ufffd\xfe"},
		{`[key]`, ``, lost},
		{`{(key): 1}`, ``, lost},
		{`toJSON(text)`, "\xff", lost},
		{`upper(text)`, "\xff", lost},
		{`json.a`, "{\"a\": \"\xff\"}", lost},
		{`json`, `{"a": "\udcff"}`, lost},
		{`json.b`, `{"a": "\udcff", "b": "2"}`, "2"},
		{`json`, `"\ufffd \ud83d\ude00 \\udcff"`, "\ufffd 😀 \\udcff"},
	} {
		if got := evaluate(t, row.text, &messaging.Message{Key: "\xfe", Value: []byte(row.value)}); got != row.want {
			t.Errorf("%s of %q\n got %q\nwant %q", row.text, row.value, got, row.want)
		}
	}
}

// No message makes an expression use much time or memory.
func TestEvaluationsEnd(t *testing.T) {
	numbers := []byte("[" + strings.Repeat("1,", 30_000) + "1]")
	fewer := []byte("[" + strings.Repeat("1,", 9_999) + "1]")
	texts := []byte(`["` + strings.Repeat("x", 50_000) + `"` + strings.Repeat(`,"y"`, 50_000) + "]")
	name := []byte(`[{"` + strings.Repeat("x", 50_000) + `": 1}` + strings.Repeat(`,1`, 5_000) + "]")
	digits := []byte(`["` + strings.Repeat("1", 50_000) + `"` + strings.Repeat(`,1`, 5_000) + "]")
	exponents := []byte("[" + strings.Repeat("1e-400,", 2_000) + "1]")
	accents := []byte(`["` + strings.Repeat("ä", 20_000) + `","` + strings.Repeat("ö", 20_000) + `ä"]`)
	deep := []byte(strings.Repeat("[", 9000) + strings.Repeat("]", 9000))
	for _, row := range []struct {
		text  string
		value []byte
		want  string // substring of the result
	}{
		{`count(json, all(json, # == 1))`, numbers, "the expression exceeded its computation limit for this message"},
		{`map(json, json)`, numbers, "the expression exceeded its memory limit for this message"},
		{`map(json, # + json[0])`, texts, "the expression exceeded its memory limit for this message"},
		{`map(json, replace(json[0], "", json[0]))`, texts, "the expression exceeded its "},
		{`map(json, text)`, texts, "the expression exceeded its memory limit for this message"},
		{`sum(json, len(json[0]))`, texts, "the expression exceeded its computation limit for this message"},
		{`count(json, headers[json[0]] == "")`, texts, "the expression exceeded its computation limit for this message"},
		{`count(json, json[0] in headers)`, texts, "the expression exceeded its computation limit for this message"},
		{`count(json, len({(json[0]): 1}) == 1)`, digits, "the expression exceeded its computation limit for this message"},
		{`count(json, json[0] == json[0])`, name, "the expression exceeded its computation limit for this message"},
		{`count(json, len(keys(json[0])) == 1)`, name, "the expression exceeded its computation limit for this message"},
		{`map(json, json[0])`, name, "the expression exceeded its "},
		{`count(json, float(json[0]) == nil)`, digits, "the expression exceeded its computation limit for this message"},
		{`count(json, # * # != nil)`, exponents, "the expression exceeded its computation limit for this message"},
		{`trim(json[0], json[1])`, accents, "the expression exceeded its computation limit for this message"},
		{`json == json`, deep, "true"},
		{`json`, deep, "[[[[["},
		{`sum(json) + len(filter(json, # > 0)) + len(map(json, ({"a": #})))`, fewer, "30000"},
		{`json`, make([]byte, 9<<20), "the message exceeds the limit of 8 MiB"},
		{`json`, []byte("{} {}"), "the message value is not valid JSON"},
	} {
		if got := evaluate(t, row.text, &messaging.Message{Value: row.value}); !strings.Contains(got, row.want) {
			t.Errorf("%s: got %.200s, want %s", row.text, got, row.want)
		}
	}
}

// Any expression and message yield a result or an error.
func FuzzExpression(f *testing.F) {
	f.Add(`json.a + 1 > 2 ? text : string(time.Unix())`, []byte(`{"a": 1.5e3}`))
	f.Add(`map(json, {"a": #.b?.c ?? [1, -2]})`, []byte(`[{"b": null}]`))
	f.Fuzz(func(t *testing.T, text string, value []byte) {
		x, err := expression.Compile(text)
		if err != nil {
			return
		}
		m := &expression.Message{Message: &messaging.Message{Value: value}}
		for _, f := range []func(*expression.Message) error{
			func(m *expression.Message) error { _, err := x.Bool(m); return err },
			func(m *expression.Message) error { _, err := x.Texts(m); return err },
			func(m *expression.Message) error { _, err := x.Bytes(m); return err },
		} {
			if err := f(m); err != nil && !strings.HasPrefix(err.Error(), "column ") {
				t.Error(fmt.Errorf("%q: %w", text, err))
			}
		}
	})
}
