package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of the random test")
	faults = flag.Int("faults", 3, "how often something breaks in the random test")
)

// TestMain is also the main function of the workers that the tests start.
func TestMain(m *testing.M) {
	if url := os.Getenv(serverOfWorker); url != "" {
		if err := runWorker(url); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// browser presses the buttons of a page.
type browser struct {
	*testing.T
	page string
}

func (b browser) press(button string, values ...string) {
	b.Helper()
	form := url.Values{}
	for i := 0; i < len(values); i += 2 {
		form.Set(values[i], values[i+1])
	}
	reply, err := http.PostForm(b.page+"/"+button, form)
	if err != nil {
		b.Fatal(err)
	}
	defer reply.Body.Close()
	if text, _ := io.ReadAll(reply.Body); reply.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s %s", button, reply.Status, text)
	}
}

// open runs a program with a page until the test ends or stop is called.
func (b *browser) open(run func(ctx context.Context, ready func(page string)) error) (stop func()) {
	b.Helper()
	ready := make(chan string, 1)
	program := messaging.Managed{Run: func(ctx context.Context) error {
		defer close(ready)
		return run(ctx, func(page string) { ready <- page })
	}}
	if err := program.Start(b.Context()); err != nil {
		b.Fatal(err)
	}
	stop = func() {
		if err := program.Stop(context.Background()); err != nil {
			b.Error(err)
		}
	}
	b.Cleanup(stop)
	b.page = <-ready
	if b.page == "" {
		b.Fatal("the shop does not open")
	}
	return stop
}

// waitFor waits until the page contains all the texts.
func (b browser) waitFor(texts ...string) {
	b.Helper()
	waittest.Until(b, fmt.Sprintf("the page has %q", texts), func() bool {
		reply, err := http.Get(b.page)
		if err != nil {
			b.Fatal(err)
		}
		defer reply.Body.Close()
		page, err := io.ReadAll(reply.Body)
		return err == nil && !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(page), text) })
	})
}

// While many orders are in progress, workers are killed and the server stops or loses power. Each order is either paid, packed and
// mailed exactly once, or undone with its money and goods returned.
func TestBooksBalance(t *testing.T) {
	t.Parallel()
	t.Logf("-seed %d", *seed)
	rng := rand.New(rand.NewPCG(*seed, 0))
	server := millracetest.Run(t)
	b := browser{T: t}
	b.open(func(ctx context.Context, ready func(string)) error {
		return serveShop(ctx, server.URL(), options{dir: t.TempDir()}, nil, ready)
	})
	s, err := open(server.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	through := func(orders int) func() bool {
		return func() bool {
			sums, _, err := s.read(t.Context())
			return err == nil && sums.Done+sums.Undone >= orders
		}
	}
	orders := 0
	breaks := []func(){server.Crash, server.Restart, func() { b.press("kill") }}
	for n := range *faults {
		if n%len(breaks) == 0 {
			rng.Shuffle(len(breaks), func(i, j int) { breaks[i], breaks[j] = breaks[j], breaks[i] })
		}
		for range 10 {
			items, mails := []string{"tea", "cake", "honey"}, []string{"ann@example.org", "ben@example.org", "nowhere"}
			b.press("order", "customer", fmt.Sprint("Ann ", rng.IntN(20)), "mail", mails[rng.IntN(3)], "item", items[rng.IntN(3)], "count", "3")
		}
		waittest.Until(b, "orders go on", through(orders+rng.IntN(30)))
		orders += 30
		breaks[n%len(breaks)]()
	}
	waittest.Until(b, "all orders are through", through(orders))
	b.waitFor("The books balance", fmt.Sprintf("Of %d orders", orders))
	check(t, s)
}

// check compares each order with the accounts, the shelves and the mails.
func check(t *testing.T, s *shop) {
	t.Helper()
	client := s.broker.Client()
	board, err := client.HGetAll(t.Context(), lines).Result()
	if err != nil {
		t.Fatal(err)
	}
	taken, mailBodies := map[string]int{}, map[string]int{}
	for id, text := range board {
		var o Line
		if err := json.Unmarshal([]byte(text), &o); err != nil {
			t.Fatal(err)
		}
		done := o.Status == saga.Done
		if !done && o.Status != saga.Undone || o.Paid != done || o.Packed != done || o.Mailed != done {
			t.Errorf("order %s: %+v", id, o)
		}
		taken[account+o.Customer] += 0 // the book must exist, and be empty if no order completed
		if done {
			taken[account+o.Customer] += o.Price
			taken[shelf+o.Item]++
			mailBodies[o.mailBody()]++
		}
	}
	for id, want := range taken {
		if book, _, err := s.books.Load(t.Context(), id); err != nil || book.Sum != want {
			t.Errorf("the book %s has %d, want %d, %v", id, book.Sum, want, err)
		}
	}
	sent, err := client.LRange(t.Context(), mails, 0, -1).Result()
	for _, mail := range sent {
		mailBodies[mail]--
	}
	for mail, n := range mailBodies {
		if n != 0 || err != nil {
			t.Errorf("%d mails are missing, %v: %s", n, err, mail)
		}
	}
}

// An end-to-end test of the program: orders are accepted during a power cut, and are present after a restart.
func TestSwitchOfTheServer(t *testing.T) {
	t.Parallel()
	b, dir := browser{T: t}, t.TempDir()
	program := func(ctx context.Context, ready func(string)) error { return run(ctx, options{dir: dir}, ready) }
	stop := b.open(program)
	order := func(name string) { b.press("order", "customer", name, "mail", "a@b", "item", "tea", "count", "5") }
	order("Ann")
	b.press("cut")
	order("<b>Ben")
	b.waitFor("The books balance", "Of 10 orders", "&lt;b&gt;Ben")
	stop()
	b.open(program)
	order("Cem")
	b.waitFor("The books balance", "Of 15 orders", "&lt;b&gt;Ben", "Cem")
}

func TestHelpAndWrongFlagsStartNothing(t *testing.T) {
	for args, want := range map[string]string{
		"--help": "-redis-port port", "-h": "Usage", "--prot 1": "not defined: -prot", "8080": `argument "8080"`, "--port 70000": "at most 65535",
	} {
		var out strings.Builder
		dir := filepath.Join(t.TempDir(), "data")
		err := start(t.Context(), append([]string{"--dir", dir}, strings.Fields(args)...), &out)
		_, absent := os.Stat(dir)
		if !strings.Contains(fmt.Sprint(&out, err), want) || (err == nil) != (out.Len() > 0) || absent == nil {
			t.Errorf("%s: %q, %v", args, &out, err)
		}
	}
}

// pageWriter forwards the URL that the program prints.
type pageWriter func(page string)

func (w pageWriter) Write(line []byte) (int, error) {
	words := strings.Fields(string(line))
	w(words[len(words)-1])
	return len(line), nil
}

func TestPortsAreThoseOfTheFlags(t *testing.T) {
	t.Parallel()
	var free []string
	for range 2 {
		addr, err := ports.Addr()
		if err != nil {
			t.Fatal(err)
		}
		free = append(free, strings.TrimPrefix(addr, "127.0.0.1:"))
	}
	b, args := browser{T: t}, []string{"--dir", t.TempDir(), "--port", free[0], "--redis-port", free[1]}
	b.open(func(ctx context.Context, ready func(string)) error { return start(ctx, args, pageWriter(ready)) })
	conn, err := net.Dial("tcp", "127.0.0.1:"+free[1])
	if err != nil || b.page != "http://127.0.0.1:"+free[0] {
		t.Fatalf("the page is at %s, %v", b.page, err)
	}
	_ = conn.Close() // nothing was sent
}
