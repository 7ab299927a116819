package filter

import "strings"

// IsTrue reports whether the value of a field that is a flag means yes. An empty value, 0, false and
// null mean no, in any letter case.
func IsTrue(value string) bool {
	return value != "" && value != "0" && !strings.EqualFold(value, "false") && !strings.EqualFold(value, "null")
}

// IsNull reports whether a value stands for none. Programs write an empty value or null for that.
func IsNull(value string) bool { return value == "" || value == "null" }
