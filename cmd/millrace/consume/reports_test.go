package consume_test

import (
	"io"
	"testing"

	"github.com/millrace-io/millrace/cmd/millrace/consume"
)

func TestResultIsTheWholeOutputOrNone(t *testing.T) {
	for script, want := range map[string]consume.Attempt{
		`printf 'a\r\n'`:               {Result: []byte("a")},
		`printf '\377\n'`:              {Result: []byte("\xff\n")},
		`echo a; sleep 3 >/dev/null &`: {Result: []byte("a")},
		`(sleep 3; echo a) &`:          {ResultCutOff: true},
	} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			p := consume.Program{Args: []string{"/bin/sh", "-c", script}, Stderr: io.Discard, Result: true}
			var got consume.Attempt
			err := p.Handle(t.Context(), &got)
			if err != nil || string(got.Result) != string(want.Result) || got.ResultCutOff != want.ResultCutOff {
				t.Errorf("got %q, cut off: %t, error: %v", got.Result, got.ResultCutOff, err)
			}
		})
	}
}
