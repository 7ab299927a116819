package decode

// ExactDigits parses 1 to 15 decimal digits, which a float64 represents exactly. It is the fast path of
// parsers for floating-point numbers.
func ExactDigits(text string) (n int64, ok bool) {
	if text == "" || len(text) > 15 {
		return 0, false
	}
	for _, ch := range []byte(text) {
		if ch < '0' || ch > '9' {
			return 0, false
		}
		n = n*10 + int64(ch-'0')
	}
	return n, true
}
