package numeral

import (
	"fmt"
	"regexp"
	"strings"
)

var ambiguous = regexp.MustCompile(`^([+-]?[1-9]\d{0,2})[.,](\d{3})$`)

// Check returns an error if the separator in number may be either a decimal point or a thousands
// separator. The error's text is meant to follow the number, and offers a spelling for each meaning.
func Check(number string) error {
	m := ambiguous.FindStringSubmatch(number)
	if m == nil {
		return nil
	}
	return fmt.Errorf("is ambiguous: write the number as %s or as %s", m[1]+m[2], Decimal(m[1]+"."+m[2]))
}

// Decimal returns a spelling of a decimal number that Check accepts.
func Decimal(number string) string {
	switch {
	case !ambiguous.MatchString(number):
		return number
	case strings.HasSuffix(number, "0"):
		return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
	}
	return number + "0"
}
