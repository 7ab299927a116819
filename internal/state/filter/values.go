package filter

import (
	"slices"
	"strings"
)

// falseWords are how programs and databases write no, or no value. PostgreSQL's CSV files have f.
var falseWords = [...]string{"", "0", "0.0", "f", "false", "n", "no", "off", "null", "none"}

// IsTrue reports whether the value of a field that is a flag means yes. Letter case and surrounding
// spaces do not matter.
func IsTrue(value string) bool {
	value = strings.Trim(value, " ")
	return !slices.ContainsFunc(falseWords[:], func(word string) bool { return strings.EqualFold(value, word) })
}

// IsNull reports whether a value stands for none. Programs write an empty value or null for that.
func IsNull(value string) bool { return value == "" || value == "null" }
