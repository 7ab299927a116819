package stepname_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/stepname"
)

func TestParseIsTheInverseOfString(t *testing.T) {
	const hash = "ba7816bf8f01cfea"
	for text, want := range map[string]stepname.Name{
		"doc-4/page/0":               {Workflow: "doc-4", Type: "page", Number: "0"},
		"doc-4/x/page/12":            {Workflow: "doc-4/x", Type: "page", Number: "12"},
		"doc-4/~" + hash + "/page/0": {Workflow: "doc-4", Parent: hash, Type: "page", Number: "0"},
		"doc-4/~short/page/0":        {Workflow: "doc-4/~short", Type: "page", Number: "0"},
		"/~" + hash + "/page/0":      {Workflow: "/~" + hash, Type: "page", Number: "0"},
		"doc-4/a%2Fb%252F/0":         {Workflow: "doc-4", Type: "a/b%2F", Number: "0"},
		"page/0":                     {},
		"doc-4//0":                   {},
		"doc-4/page/":                {},
		"doc-4/page/1x1":             {},
	} {
		got, ok := stepname.Parse(text)
		if got != want || ok != (want != stepname.Name{}) {
			t.Errorf("%q: got %+v, %v; want %+v", text, got, ok, want)
		}
		if ok && got.String() != text {
			t.Errorf("%q becomes %q", text, got)
		}
	}

	if got := stepname.Hash("abc"); got != hash {
		t.Errorf("the hash is %s, want %s", got, hash)
	}
}
