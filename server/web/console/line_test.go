package console

import (
	"slices"
	"testing"
	"testing/quick"
)

func TestLinesAreSplitAsInRedisCLI(t *testing.T) {
	for line, want := range map[string][]string{
		"":                          nil,
		" get  a ":                  {"get", "a"},
		`set "a b" 'c "d"'`:         {"set", "a b", `c "d"`},
		`"\xff\n\"\q" '\'\n'`:       {"\xff\n\"q", `'\n`},
		`a"b c" ""`:                 {"ab c", ""},
		`GET größe`:                 {"GET", "größe"},
		`"open`:                     nil,
		`"a"b`:                      nil,
		`set k {"a":[1,"two words"`: nil,
	} {
		if got, err := split(line); !slices.Equal(got, want) || err != nil && want != nil {
			t.Errorf("%s is split into %q, %v", line, got, err)
		}
	}
}

func TestQuotedTextReadsBack(t *testing.T) {
	same := func(text []byte) bool {
		args, err := split(quote(text))
		return err == nil && len(args) == 1 && args[0] == string(text)
	}
	if err := quick.Check(same, nil); err != nil {
		t.Error(err)
	}
	if got := quote([]byte("é\u202e\xff")); got != `"é\xe2\x80\xae\xff"` {
		t.Error(got)
	}
}
