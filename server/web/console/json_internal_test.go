package console

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// json.Indent also changes nothing but whitespace, so it is the reference.
func FuzzJSONKeepsNumbersOrderAndEscapes(f *testing.F) {
	for _, seed := range []string{
		`{"z":1.10,"a":12345678901234567890123,"z":-0e+0}`, ` [ ] `, `{"a":{},"b":[[],[{}]],"c":null}`,
		`{"\u00e9\/":"a\"b\\","c":" {[,:]} ü"}`, "{\n\t\"a\" : [ true , false ]\r\n}",
	} {
		if !isJSON(display.Text(seed)) {
			f.Errorf("%s is not recognized", seed)
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		var want bytes.Buffer
		if !isJSON(display.Text(value)) || json.Indent(&want, []byte(strings.TrimSpace(value)), "", "  ") != nil {
			return
		}
		if got := formatJSON(display.Text(value), "  ", want.Len()); got != want.String() {
			t.Errorf("%s\nwant %s", got, &want)
		}
	})
}

func TestOtherValuesAreNotFormatted(t *testing.T) {
	for _, value := range []display.Text{
		"", " ", "12", `"text"`, "{", `{"a":1} x`, "{'a':1}", "[\"\xff\"]", "[\"\u202e\"]", "[\"\u009b\"]", "[\"\u2028\"]",
		display.Text(`["` + strings.Repeat("x", maxJSON) + `"]`),
	} {
		if isJSON(value) {
			t.Errorf("%s counts as JSON", value.Short())
		}
	}
}

func TestFormattedJSONIsBounded(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for name, value := range map[string]string{
		"deep": strings.Repeat("[", 9000) + strings.Repeat("]", 9000),
		"long": `["` + strings.Repeat("ü", 400_000) + `"]`,
		"wide": "[" + strings.Repeat("1,", 400_000) + "1]",
	} {
		var e entry
		for range 30 {
			e.Fields = append(e.Fields, field{Name: "f", Value: display.Text(value)})
		}
		for limit, fields := range map[int][]field{30_000: e.Brief(), 250_000: e.Whole()} {
			size := 0
			for _, f := range fields {
				size += len(f.Indented) + len(f.Compact)
			}
			if size > limit || !strings.Contains(fields[0].Indented, "…") {
				t.Errorf("%s: %d bytes of JSON, limit %d, or no sign of the truncation", name, size, limit)
			}
		}
	}
}
