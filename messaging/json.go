package messaging

import (
	"bytes"
	"encoding/json"
	"iter"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
)

// EncodeJSON is like json.Marshal, but does not escape HTML, and encodes v through a pointer. A field
// such as a big.Int, whose MarshalJSON needs one, would otherwise be encoded as {}.
//
// A value in a map or an interface has no address, so use *big.Int there.
func EncodeJSON(v any) ([]byte, error) {
	if t := reflect.TypeOf(v); t != nil && t.Kind() != reflect.Pointer {
		p := reflect.New(t)
		p.Elem().Set(reflect.ValueOf(v))
		v = p.Interface()
	}
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), nil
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
	if !hasLongDigits(data) || !json.Valid(data) {
		return json.Unmarshal(data, v)
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	err := d.Decode(v)
	restoreFloats(reflect.ValueOf(v))
	return err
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
		if !isDigit(c) {
			run = 0
		}
		if run > exactDigits {
			return true
		}
	}
	return false
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// restoreFloats replaces each json.Number in an interface value with a float64, if that loses nothing.
func restoreFloats(v reflect.Value) {
	if reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if v.IsNil() {
			return
		}
		if v.Kind() == reflect.Pointer || v.Elem().Type() != reflect.TypeFor[json.Number]() {
			restoreFloats(v.Elem())
		} else if f, exact := floatOf(v.Elem().String()); exact && v.CanSet() && v.NumMethod() == 0 {
			v.Set(reflect.ValueOf(f))
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			if (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
				restoreFloats(value)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			restoreFloats(v.Index(i))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			settable := reflect.New(value.Type()).Elem()
			settable.Set(value)
			restoreFloats(settable)
			v.SetMapIndex(key, settable)
		}
	}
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
	copied := 0
	for start, end := range numbers(data) {
		if n, is := wholeNumber(string(data[start:end])); is {
			out = strconv.AppendInt(append(out, data[copied:start]...), n, 10)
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

// numbers yields the start and the end of each number in valid JSON.
func numbers(data []byte) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		quoted := false
		for i := 0; i < len(data); i++ {
			switch c := data[i]; {
			case c == '\\':
				i++
			case c == '"':
				quoted = !quoted
			case !quoted && (c == '-' || isDigit(c)):
				end := len(data) - len(bytes.TrimLeft(data[i:], "+-.0123456789eE"))
				if !yield(i, end) {
					return
				}
				i = end - 1
			}
		}
	}
}
