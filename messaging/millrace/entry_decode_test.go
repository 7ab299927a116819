package millrace_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// plainEntry returns the message of an entry with these names and values.
func plainEntry(fields ...string) messaging.Message {
	values := map[string]any{}
	for i := 0; i < len(fields); i += 2 {
		values[fields[i]] = fields[i+1]
	}
	return millrace.Message("jobs", &redis.XMessage{ID: "1-1", Values: values})
}

func decodeAs[T any](m messaging.Message) (got T, err error) {
	err = messaging.JSON(func(_ context.Context, _ messaging.Message, v T) error {
		got = v
		return nil
	})(context.Background(), m)
	return got, err
}

func checkDecoded[T any](t *testing.T, m messaging.Message, want T) {
	t.Helper()
	if got, err := decodeAs[T](m); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %#v and %v, want %#v", m.Value, got, err, want)
	}
}

// checkField decodes a field beside a number, with which the entry does not decode as strings.
func checkField[T any](t *testing.T, text string, want T) {
	t.Helper()
	type job struct {
		Cents int
		Field T
	}
	checkDecoded(t, plainEntry("cents", "150", "field", text), job{150, want})
}

func TestFieldsOfAPlainEntryAreDecodedByTheirType(t *testing.T) {
	type address struct{ Zip int }
	checkField(t, "-9007199254740993", int64(-9007199254740993))
	checkField(t, "1e+21", 1e21)
	checkField(t, "true", true)
	checkField(t, `{"zip": 7}`, address{7})
	checkField(t, `{"a":1}`, map[string]int{"a": 1})
	checkField(t, `["a","1"]`, []string{"a", "1"})
	checkField(t, "[1,2]", [2]byte{1, 2})
	checkField(t, "7", new(7))

	checkField(t, "null", 0)
	checkField(t, "null", (*int)(nil))
	checkField(t, "null", (*string)(nil))
	checkField(t, "null", []byte(nil))
	checkField(t, "null", time.Time{})
	checkField(t, "null", any(nil))

	for _, text := range []string{"", "ann", "150", "007", "true", "null", " null", `"quoted"`, `{"a":1}`, `1,"cents":2`, "<é>"} {
		checkField(t, text, text)
	}
	checkField(t, "150", new("150"))
	checkField(t, `"quoted"`, new(`"quoted"`))

	day := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	checkField(t, "2027-01-02T03:04:05.000Z", day)
	checkField(t, `"2027-01-02T03:04:05Z"`, day)
	checkField(t, "10.0.0.1", netip.AddrFrom4([4]byte{10, 0, 0, 1}))
	checkField(t, "12", big.NewInt(12))
	checkField(t, "1.50", json.Number("1.50"))
	checkField(t, `{"a": "<"}`, json.RawMessage(`{"a": "<"}`))
	checkField(t, "[1]", any([]any{1.0}))
	checkField(t, "ann", any("ann"))

	checkField(t, "7.0", 7)
	checkField(t, "9007199254740993", any(json.Number("9007199254740993")))

	checkField(t, "dGVh", []byte("dGVh"))
	checkField(t, "[1]", []byte("[1]"))
	checkField(t, "150", []byte("150"))
	checkField(t, "no base64!", []byte("no base64!"))
	checkField(t, "\xff\x00\"é", []byte("\xff\x00\"é"))
}

// checkedPayment has an UnmarshalJSON that needs all fields.
type checkedPayment struct {
	To, Note string
	Cents    int
}

func (p *checkedPayment) UnmarshalJSON(data []byte) error {
	type fields checkedPayment
	if err := json.Unmarshal(data, (*fields)(p)); err != nil {
		return err
	}
	if p.To == "" || p.Cents == 0 {
		return errors.New("incomplete payment")
	}
	return nil
}

func TestPlainEntryFollowsTheRulesOfJSONForNames(t *testing.T) {
	type Base struct{ Tries int }
	type job struct {
		*Base
		Amount  int  `json:"cents"`
		Quoted  int  `json:"quoted,string"`
		Absent  *int `json:"absent,string"`
		Skipped int  `json:"-"`
	}
	m := plainEntry("TRIES", "2", "cents", "150", "quoted", "3", "absent", "null", "skipped", "4", "other", "{")
	want := job{Base: &Base{2}, Amount: 150, Quoted: 3}
	checkDecoded(t, m, want)
	checkDecoded(t, m, &want)
	checkDecoded(t, plainEntry("a", "1", "b", "null"), map[string]*int{"a": new(1), "b": nil})
	checkDecoded(t, plainEntry("to", "7", "note", "null", "cents", "150"), checkedPayment{"7", "null", 150})
}

func TestPlainEntryThatDecodesAsStringsIsNotParsed(t *testing.T) {
	type job struct {
		Cents any
		Note  *string
	}
	m := plainEntry("cents", "150", "note", "null")
	checkDecoded(t, m, job{"150", new("null")})
	checkDecoded(t, m, map[string]any{"cents": "150", "note": "null"})
}

func TestBytesOfAPlainEntryAreNotBase64(t *testing.T) {
	type job struct {
		Hash  []byte
		Cents any
	}
	m := plainEntry("hash", "deadbeef", "cents", "1500")
	checkDecoded(t, m, job{[]byte("deadbeef"), "1500"})
	checkDecoded(t, m, map[string][]byte{"hash": []byte("deadbeef"), "cents": []byte("1500")})
}

func TestUndecodablePlainEntryNamesTheWrongField(t *testing.T) {
	for _, text := range []string{"", "many", "1.5", "true", `"1"`, "1 2", "256"} {
		_, err := decodeAs[struct{ Cents, Tries uint8 }](plainEntry("cents", "150", "tries", text))
		if messaging.Classify(err) != messaging.Hopeless || !strings.Contains(fmt.Sprint(err), "field .tries ") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestOnlyEntriesWithoutDataAreParsed(t *testing.T) {
	t.Parallel()
	type payment struct{ Cents int }
	const value = `{"cents":"150"}`
	b := mustOpen(t, millracetest.Run(t).URL())
	source := subscribe(t, b, messaging.Subscription{Topics: []string{"jobs"}, Group: "g"})
	must.OK(t, b.Client().Do(t.Context(), "XADD", "jobs", "*", "cents", 150).Err())
	must.OK(t, b.Client().Do(t.Context(), "XADD", "jobs", "*", "data", value).Err())
	must.OK(t, b.Publish(t.Context(), messaging.Message{ID: "1", Topic: "jobs", Value: []byte(value), Plain: true}))
	got := receive(t, source, 3)
	checkDecoded(t, got[0].Message, payment{150})
	if string(got[0].Value) != value {
		t.Errorf("the value is %s, want %s", got[0].Value, value)
	}
	for _, d := range got[1:] {
		if _, err := decodeAs[payment](d.Message); err == nil {
			t.Errorf("%s: a quoted number in data was accepted", d.ID)
		}
	}
}
