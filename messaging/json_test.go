package messaging_test

import (
	"encoding/json"
	"math/big"
	"reflect"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/memory"
)

func TestEncodeJSONKeepsNumbersAndHTML(t *testing.T) {
	type payment struct {
		Wei  big.Int
		Note string
	}
	p := payment{*big.NewInt(7), "<b>&"}
	for _, v := range []any{p, &p} {
		if got, want := string(must.Get(messaging.EncodeJSON(v))(t)), `{"Wei":7,"Note":"<b>&"}`; got != want {
			t.Errorf("%T: got %s, want %s", v, got, want)
		}
	}
	if got := string(must.Get(messaging.EncodeJSON(nil))(t)); got != "null" {
		t.Errorf("nil is %s", got)
	}
}

func decodes[T any](t *testing.T, text string, want T) {
	t.Helper()
	var got T
	if err := messaging.DecodeJSON([]byte(text), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %#v and %v, want %#v", text, got, err, want)
	}
}

func TestDecodeJSONAcceptsWholeNumbersForIntegers(t *testing.T) {
	type order struct {
		Cents int
		Note  string
		Rate  float64
	}
	decodes(t, `{"Cents":7.0,"Note":"\"7.0\\","Rate":1.50}`, order{7, `"7.0\`, 1.5})
	decodes(t, `[1e3,-2.00,-0.0,9007199254740993]`, []int64{1000, -2, 0, 9007199254740993})
	decodes(t, `7.0`, big.NewInt(7))
	for _, text := range []string{"7.5", "7.0000000000000000001", "1e-999999", "9007199254740993.0", `"7.0"`, "7.0 1", "07.0"} {
		if n := new(int64); messaging.DecodeJSON([]byte(text), n) == nil {
			t.Errorf("%s was decoded as %d", text, *n)
		}
	}
}

func TestDecodeJSONKeepsTheDigitsOfAnInterfaceValue(t *testing.T) {
	const large = json.Number("9007199254740993")
	type named any
	type base struct{ Small any }
	type row struct {
		base
		Large any
		Typed json.Number
		Cells map[string]struct{ V any }
	}
	decodes(t, `[7,0.30000000000000004,9007199254740992,9007199254740993,null]`,
		any([]any{7.0, 0.30000000000000004, 9007199254740992.0, large, nil}))
	decodes(t, `{"a":{"b":1,"c":1152921504606846976}}`, map[string]any{"a": map[string]any{"b": 1.0, "c": json.Number("1152921504606846976")}})
	decodes(t, `[7,9007199254740993]`, []named{7.0, large})
	decodes(t, `{"Small":1,"Large":9007199254740993,"Typed":2,"Cells":{"a":{"V":3}}}`,
		&row{base{1.0}, large, "2", map[string]struct{ V any }{"a": {3.0}}})
}

// color is a map key whose methods encoding/json ignores.
type color int

func (color) MarshalJSON() ([]byte, error) { return []byte(`"red"`), nil }

func TestEncodeJSONCallsMethodsOfMapValues(t *testing.T) {
	type wrapped struct{ Wei big.Int }
	type quoted struct {
		N json.Number `json:",string"`
	}

	for want, v := range map[string]any{
		`{"eur":7}`:      map[string]big.Int{"eur": *big.NewInt(7)},
		`{"eur":"1/3"}`:  map[string]big.Rat{"eur": *big.NewRat(1, 3)},
		`[{"Wei":7}]`:    []any{wrapped{*big.NewInt(7)}},
		`{"1":"red"}`:    map[color]color{1: 2},
		`{"N":"7"}`:      quoted{"7"},
		`{"a":null}`:     map[string]*big.Int{"a": nil},
		`[1000,null,{}]`: []any{time.Microsecond, []int(nil), struct{}{}},
	} {
		for _, encode := range []func(any) ([]byte, error){messaging.EncodeJSON, messaging.EncodeJSONStrict} {
			if got, err := encode(v); string(got) != want {
				t.Errorf("%T: got %s and %v, want %s", v, got, err, want)
			}
		}
	}
}

func TestOnlyNewMessagesRejectWhatJSONWouldLose(t *testing.T) {
	type hidden struct{ cents int }
	producer := messaging.Producer{Broker: new(memory.Broker), Source: "/shop"}

	for lossy, v := range map[string]any{`{}`: hidden{7}, `[{}]`: []any{hidden{7}}, "\"\ufffd\"": "\xff"} {
		if got, err := messaging.EncodeJSON(v); string(got) != lossy {
			t.Errorf("%#v: got %s and %v, want %s", v, got, err, lossy)
		}
		if err := producer.PublishJSON(t.Context(), "t", "", v); messaging.Classify(err) != messaging.Hopeless {
			t.Errorf("PublishJSON of %#v returns %v, want a permanent error", v, err)
		}
		if err := producer.PublishEvent(t.Context(), "t", messaging.Event{Type: "e"}, v); messaging.Classify(err) != messaging.Hopeless {
			t.Errorf("PublishEvent of %#v returns %v, want a permanent error", v, err)
		}
	}

	decodes(t, `{"cents":7}`, hidden{})
	decodes(t, "\"\xff\"", "\ufffd")
}
