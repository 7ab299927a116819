package clip_test

import (
	"testing"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/clip"
)

func TestTextKeepsTheLongestValidPrefix(t *testing.T) {
	const text = "é€🎉a🎉"
	want := ""
	for limit := range len(text) + 2 {
		if prefix := text[:min(limit, len(text))]; utf8.ValidString(prefix) {
			want = prefix
		}
		if got := clip.Text(text, limit); got != want {
			t.Errorf("limit %d: got %q, want %q", limit, got, want)
		}
	}
	if got := clip.Text("a\x80\x80\x80\x80\x80", 5); len(got) != 5 {
		t.Errorf("binary data: got %q", got)
	}
}
