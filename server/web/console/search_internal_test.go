package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// rawEntry returns an entry as it appears in a reply.
func rawEntry(id string, texts ...string) any {
	fields := make([]any, len(texts))
	for i := range texts {
		fields[i] = texts[i]
	}
	return []any{id, fields}
}

func TestSearchFindsFieldsAndTexts(t *testing.T) {
	page := []any{
		rawEntry("1-0", "customer", "48213", "order", "7"),
		rawEntry("2-0", "customer", "482130"),
		rawEntry("3-0", "url", "/?customer=48213"),
		rawEntry("4-0", "order", "48213"),
	}
	for text, want := range map[string]string{
		"":               "[1-0 2-0 3-0 4-0]",
		"customer=48213": "[1-0 3-0]",
		"48213":          "[1-0 2-0 3-0 4-0]",
		"order":          "[1-0 4-0]",
		"none":           "[]",
	} {
		s, err := newSearch("", text, "", time.Local)
		must.OK(t, err)
		s.collect(page, len(page))
		found := []string{}
		for _, e := range s.Entries {
			found = append(found, e.ID)
		}
		if got := fmt.Sprint(found); got != want || s.Next != "(4-0" || s.Scanned != 4 {
			t.Errorf("%q: %s, then from %s on, %d looked at; want %s", text, got, s.Next, s.Scanned, want)
		}
	}
}

// A search whose page is full continues right after the last entry shown.
func TestSearchEndsWhenThePageIsFull(t *testing.T) {
	s, err := newSearch("2026-12-20T09:20", "", "", time.Local)
	must.OK(t, err)
	page := make([]any, maxShownEntries+10)
	for i := range page {
		page[i] = rawEntry(fmt.Sprint(i, "-0"), "f", "v")
	}
	s.collect(page, len(page))
	if want := fmt.Sprint("(", maxShownEntries-1, "-0"); len(s.Entries) != maxShownEntries || s.Next != want || !s.Forward {
		t.Errorf("%d entries, then from %s on, want %s", len(s.Entries), s.Next, want)
	}
}

func TestCommandIsWhatARedisClientReads(t *testing.T) {
	e := entryOf(rawEntry("1-0", "do", "mail to ann", "say", `"hi" \o/`, "bytes", "\xff\n", "empty", "", "quote", "it's"))
	want := `XADD jobs * do "mail to ann" say "\"hi\" \\o/" bytes "\xff\n" empty "" quote "it's"`
	if got := e.Command("jobs"); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

func TestSearchReadsAboutAMegabyteAtOnce(t *testing.T) {
	for size, want := range map[int]int{127: 4096, 100_000: 10, 5 << 20: 1} {
		s, _ := newSearch("", "none", "", time.Local)
		s.collect([]any{rawEntry("1-0", "f", strings.Repeat("v", size))}, 1)
		if s.count(0) != want {
			t.Errorf("after a value of %d bytes it reads %d entries, want %d", size, s.count(0), want)
		}
	}
}
