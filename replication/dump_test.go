package replication_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/clients/inline"
	"github.com/millrace-io/millrace/replication"
)

func TestDumpedWordsReadBack(t *testing.T) {
	words := [][]byte{[]byte("café 😀"), {}}
	for b := range 256 {
		words = append(words, []byte{byte(b), 'a'})
	}
	got, ok := inline.Split(nil, replication.AppendWords(nil, words))
	if !ok || !slices.EqualFunc(got, words, bytes.Equal) {
		t.Errorf("%q", got)
	}
}
