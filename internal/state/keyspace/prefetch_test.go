package keyspace_test

import (
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestFewStreamsAreWorthPrefetching(t *testing.T) {
	st := keyspace.New(1)
	db := st.DB(0)
	st.Begin(1, 0)
	db.PutStream(b("empty"))
	db.PutString(b("string"), b("v"))
	add(db, "", "value")
	st.Begin(2, 0)
	if db.Large() {
		t.Error("three keys count as large")
	}
	for i := range 200 {
		add(db, fmt.Sprint(i), "value")
	}
	st.Begin(3, 0)
	if !db.Large() {
		t.Error("200 streams are not prefetched")
	}
	db.Prefetch([][]byte{b("empty"), b("string"), b(""), b("missing"), b("7")})
	if st.Changed() {
		t.Error("prefetching has changed the state")
	}
	must.OK(t, st.Check())
}
