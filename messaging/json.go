package messaging

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
)

var (
	// Turning off CallMethodsWithLegacySemantics would call the methods of map values too, but would
	// also change map keys to a form that json.Unmarshal cannot read.
	encodeOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false),
		jsonv2.WithMarshalers(jsonv2.JoinMarshalers(
			jsonv2.MarshalToFunc(throughPointer[json.Marshaler]),
			jsonv2.MarshalToFunc(throughPointer[jsonv2.MarshalerTo]),
			jsonv2.MarshalToFunc(throughPointer[encoding.TextMarshaler]))))

	strictOptions = jsonv2.JoinOptions(encodeOptions,
		jsontext.AllowInvalidUTF8(false), json.ReportErrorsWithLegacySemantics(false))

	exactOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(),
		jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(keepDigits)))
)

// EncodeJSON is like json.Marshal, but does not escape HTML, and also calls a MarshalJSON or
// MarshalText that has a pointer receiver. A big.Int in a map would otherwise be encoded as {}.
func EncodeJSON(v any) ([]byte, error) { return marshal(v, encodeOptions) }

// EncodeJSONStrict is like EncodeJSON, but returns an error where that would lose data: for invalid
// UTF-8, for a struct whose fields are all unexported, and for conflicting or malformed tags. Tag a
// field with `json:"-"` to omit it. PublishJSON, PublishEvent and typed jobs encode their data with it.
func EncodeJSONStrict(v any) ([]byte, error) {
	encoded, err := marshal(v, strictOptions)
	if err != nil {
		_, usual := EncodeJSON(v) // programs test for the error types of json.Marshal
		return nil, cmp.Or(usual, err)
	}
	return encoded, nil
}

func marshal(v any, options jsonv2.Options) ([]byte, error) {
	encoded, err := jsonv2.Marshal(v, options)
	if err != nil {
		return nil, err // Marshal also returns its partial output
	}
	return encoded, nil
}

// throughPointer encodes a value with its own method, even if the value has no address.
func throughPointer[M any](e *jsontext.Encoder, pointer M) error {
	kind, tokens := e.StackIndex(e.StackDepth())
	if isMapKey := kind == '{' && tokens%2 == 0; isMapKey {
		return errors.ErrUnsupported
	}
	return jsonv2.MarshalEncode(e, pointer, jsonv2.WithMarshalers(nil))
}

// DecodeJSON is like json.Unmarshal, but accepts a number such as 7.0 for an integer. In an interface
// value, an integer whose digits a float64 would change becomes a json.Number.
func DecodeJSON[T any](data []byte, v *T) error {
	err := unmarshal(data, v)
	if err == nil || !json.Valid(data) {
		return err
	}
	rewritten, changed := withIntegers(data)
	if !changed {
		return err
	}
	*v = *new(T)
	return unmarshal(rewritten, v)
}

// unmarshal is json.Unmarshal, without the loss of digits.
func unmarshal(data []byte, v any) error {
	if !hasLongDigits(data) {
		return json.Unmarshal(data, v)
	}
	return jsonv2.Unmarshal(data, v, exactOptions)
}

// A float64 holds every integer below maxExact, and so all with up to exactDigits digits.
const (
	maxExact    = 1 << 53
	exactDigits = 15
)

func hasLongDigits(data []byte) bool {
	run := 0
	for _, c := range data {
		run++
		if c < '0' || c > '9' {
			run = 0
		}
		if run > exactDigits {
			return true
		}
	}
	return false
}

// keepDigits decodes a number into an empty interface: as a float64 if that loses nothing, and
// otherwise as a json.Number. It leaves all other values to the default.
func keepDigits(d *jsontext.Decoder, pointer any) error {
	target := reflect.ValueOf(pointer).Elem()
	isAny := target.Kind() == reflect.Interface && target.NumMethod() == 0
	if !isAny || d.PeekKind() != '0' || target.Elem().Kind() == reflect.Pointer {
		return errors.ErrUnsupported
	}

	number, err := d.ReadValue()
	if f, exact := floatOf(string(number)); exact {
		target.Set(reflect.ValueOf(f))
	} else {
		target.Set(reflect.ValueOf(json.Number(number)))
	}
	return err
}

// floatOf converts a JSON number. An integer is exact only if the float64 has its value, and is
// encoded with its digits again.
func floatOf(number string) (f float64, exact bool) {
	f, err := strconv.ParseFloat(number, 64)
	if err != nil || !isIntegerSyntax(number) {
		return f, err == nil
	}
	return f, strconv.FormatFloat(f, 'f', 0, 64) == number && strconv.FormatFloat(f, 'f', -1, 64) == number
}

func isIntegerSyntax(number string) bool { return !strings.ContainsAny(number, ".eE") }

// withIntegers rewrites numbers such as 7.0 and 1e3 as integers. data is valid JSON.
func withIntegers(data []byte) (out []byte, changed bool) {
	d := jsontext.NewDecoder(bytes.NewBuffer(data), json.DefaultOptionsV1())
	copied := 0
	for token, err := d.ReadToken(); err == nil; token, err = d.ReadToken() {
		if token.Kind() != '0' {
			continue
		}

		number, end := token.String(), int(d.InputOffset())
		if n, is := wholeNumber(number); is {
			out = strconv.AppendInt(append(out, data[copied:end-len(number)]...), n, 10)
			copied = end
		}
	}
	return append(out, data[copied:]...), copied > 0
}

// wholeNumber returns the integer that a number with a fraction or an exponent equals. It rejects a
// large one, whose writer may have rounded it.
func wholeNumber(number string) (n int64, is bool) {
	f, err := strconv.ParseFloat(number, 64)
	if isIntegerSyntax(number) || err != nil || f != math.Trunc(f) || math.Abs(f) >= maxExact {
		return 0, false
	}
	if f == 0 { // big.Rat would compute the power of a huge negative exponent
		return 0, strings.Trim(number, "-0.") == ""
	}
	exact, valid := new(big.Rat).SetString(number)
	return int64(f), valid && exact.IsInt()
}
