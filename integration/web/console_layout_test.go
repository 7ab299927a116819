//go:build gate

package web

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// Every page is readable in light and dark mode at all window sizes, whether it shows no data, malicious names and values, or a large
// amount of data.
func TestConsoleLayout(t *testing.T) {
	node.NeedHeavy(t)
	t.Parallel()
	empty, full := startConsole(t), startConsole(t)
	opened := fillForLayout(t, full.Client())
	paths := map[string]string{
		"overview": "/", "streams": "/streams", "groups": "/groups", "causes": "/letters", "keys": "/keys", "channels": "/channels", "clients": "/clients", "users": "/users",
		"terminal": "/terminal", "nodes": "/nodes", "find": "/find?text=script", "login": "/login", "api": "/v1", "trouble": "/stream?key=none",
	}
	readable(t, empty, "empty", paths)
	paths["stream"] = at("/stream", hostile, "")
	paths["entry"] = at("/entry", hostile, "") + "&id=" + opened
	paths["group"] = at("/group", hostile, hostile)
	paths["given"] = at("/group", hostile, hostile) + "&by=count"
	paths["key"] = at("/key", "k"+hostile, "")
	paths["prefix"] = "/keys?prefix=" + url.QueryEscape(hostile+":")
	paths["policy"] = at("/stream", hostile, hostile)
	paths["letters"] = at("/stream", "dead", "")
	readable(t, full, "full", paths)
}

func TestConsoleLayoutOfAStream(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	node.MustDo(t, c, "XADD", "s", "1-0", "f", "v")
	for i := range 20 {
		node.MustDo(t, c, "XGROUP", "CREATE", "s", i, "0")
	}
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "3f2b8c1e-7a44-4d0b-9c55-0e6f1a2b3c4d", "IN", "9000000", "*", "f", strings.Repeat("v", 200))
	node.MustDo(t, c, "XQ.SCHEDULE", "s", "report", "CRON", "0 9 * * mon-fri", "TZ", "America/Los_Angeles", "*", "f", "v")
	b := browser.Open(t, p.Console())
	for _, width := range []int64{390, 800, 1280} {
		b.Emulate(width, "light")
		b.Open(at("/stream", "s", ""))
		b.Fits()
		if !browser.Ask[bool](b, `document.getElementById("e1-0").getBoundingClientRect().top < innerHeight`) {
			t.Errorf("width %d: no entry is visible without scrolling", width)
		}
		if n := browser.Ask[int](b, `Math.max(...[...document.querySelectorAll("[data-is=Name] bdi")].map((e) => e.getClientRects().length))`); n > 2 {
			t.Errorf("width %d: a name has %d lines", width, n)
		}
	}
}

func TestConsoleLayoutOfAJob(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	addJobs(t, c, 2)
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", hostile, "STREAMS", "s", ">")
	node.MustDo(t, c, "XQ.TOUCH", "s", "g", hostile, "IDS", 1, "1-0", "PROGRESS", `{"rows": 1200}`)
	node.MustDo(t, c, "XQ.NACK", "s", "g", hostile, "FAIL", "IDS", 1, "1-0", "ERROR", hostile+strings.Repeat("x", 300))
	job := at("/job", "s", "g") + "&id=1-0"
	readable(t, p, "job", map[string]string{"page": job, "group": at("/group", "s", "g"), "entry": at("/entry", "s", "") + "&id=1-0"})
	b := browser.Open(t, p.Console())
	b.Open(job)
	b.Press("Cancel job")
	b.WaitForText("for all groups")
	b.Press("Cancel job")
	b.WaitForText("it will not be delivered")
}

// fillForLayout adds 100,000 streams, a stream with 10,000 pending entries and hostile names, and a dead letter. It returns the ID of
// an entry with a long value.
func fillForLayout(t *testing.T, c goredis.Client) string {
	t.Helper()
	many := func(n int, args func(i int) []any) {
		t.Helper()
		for from := 0; from < n; from += 1000 {
			_, err := c.Pipelined(t.Context(), func(p redis.Pipeliner) error {
				for i := from; i < from+1000; i++ {
					p.Do(t.Context(), args(i)...)
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	many(100_000, func(i int) []any { return []any{"XADD", fmt.Sprintf("customer:%d", i), "*", "f", "v"} })
	many(10_000, func(int) []any { return []any{"XADD", hostile, "*", hostile, hostile} })
	node.MustDo(t, c, "ACL", "SETUSER", strings.Repeat(strings.Join(strings.Fields(hostile), ""), 20), "on", "~"+strings.Repeat("k", 300), "+@all")
	node.MustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0")
	node.MustDo(t, c, "XREADGROUP", "GROUP", hostile, hostile, "COUNT", "10000", "STREAMS", hostile, ">")
	node.MustDo(t, c, "XQ.SCHEDULE", hostile, "cron", "CRON", "0,10,20,30,40,50 9-17 29 feb *", "TZ", "America/Argentina/Buenos_Aires", "*", "f", "v")
	node.MustDo(t, c, "XQ.SCHEDULE", hostile, hostile, "IN", "9000000", "EVERY", "5000", "*", hostile, strings.Repeat(hostile, 100))
	deadLetter := []any{"XADD", "dead", "*", "f", "v"}
	for _, field := range []string{"stream", "group", "id", "consumer", "deliveries", "delivered", "reason", "error"} {
		deadLetter = append(deadLetter, "dead-"+field, strings.Repeat(hostile, 50))
	}
	node.MustDo(t, c, deadLetter...)
	node.MustDo(t, c, "SET", "k"+hostile, strings.Repeat(hostile, 10_000))
	node.MustDo(t, c, "SET", hostile+":"+hostile+":"+hostile+":1", "v")
	json := `{"<img src=x>":[[[[[[[[[["` + strings.Repeat("x", 300) + `"]]]]]]]]]]}`
	return node.MustDo(t, c, "XADD", hostile, "*", "long", strings.Repeat("x", 512<<10), "json", json).(string)
}

// readable checks a node's pages at each window size and colour scheme: they fit the window, their text has enough contrast, and names
// are escaped.
func readable(t *testing.T, p *node.Server, prefix string, paths map[string]string) {
	t.Helper()
	for name, path := range paths {
		t.Run(prefix+"/"+name, func(t *testing.T) {
			b := browser.Open(t, p.Console())
			b.Open(path)
			b.WaitForText("Millrace")
			b.CheckLayout(prefix + "-" + name)
			for _, scheme := range []string{"dark", "light"} {
				b.Emulate(1280, scheme)
				if faint := browser.Ask[[]string](b, faintTexts); len(faint) > 0 {
					t.Errorf("%s: texts with a contrast of less than 4.5:\n%s", scheme, strings.Join(faint, "\n"))
				}
			}
			if n := browser.Ask[int](b, `document.querySelectorAll("main script:not([src]), main img").length`); n != 0 {
				t.Errorf("a name has made %d elements", n)
			}
		})
	}
}

// faintTexts is a script that lists the texts with insufficient contrast, as defined by WCAG 2.
const faintTexts = `(() => {
	const parts = (colour) => colour.match(/[\d.]+/g).map((v, i) => colour.startsWith("color(srgb") && i < 3 ? v * 255 : Number(v));
	const light = ([r, g, b]) => [r, g, b].map((v) => v / 255).map((v) => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0);
	const behind = (e) => {
		for (; e; e = e.parentElement) {
			const colour = parts(getComputedStyle(e).backgroundColor);
			if (colour.length < 4 || colour[3] === 1) return colour;
		}
		return [255, 255, 255];
	};
	const faint = new Set();
	for (const e of document.querySelectorAll("body *")) {
		const own = [...e.childNodes].filter((n) => n.nodeType === Node.TEXT_NODE).map((n) => n.data.trim()).join("");
		if (!own || !e.checkVisibility() || e.matches(":disabled, script, style, option")) continue;
		const colour = getComputedStyle(e).color;
		const [a, b] = [light(parts(colour)), light(behind(e))];
		const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
		if (contrast < 4.5) faint.add(contrast.toFixed(1) + " " + colour + " " + own.slice(0, 40));
	}
	return [...faint];
})()`
