package readtoken

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// commonHeader is {"alg":"HS256","typ":"JWT"} and the separator, as most libraries encode them.
const commonHeader = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9."

var parser = jwt.NewParser(jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Name}), jwt.WithoutClaimsValidation())

// parse returns the claims of a token that the key has signed. It does not validate them.
func parse(token string, key []byte) (*claims, error) {
	if c := parseCommon(token, key); c != nil {
		return c, nil
	}
	c := new(claims)
	parsed, err := parser.ParseWithClaims(token, c, func(*jwt.Token) (any, error) { return key, nil })
	switch { // the library's errors may quote the token
	case errors.Is(err, jwt.ErrTokenMalformed):
		return nil, errMalformed
	case parsed.Method != jwt.SigningMethodHS256:
		return nil, errAlgorithm
	case err != nil:
		return nil, errSignature
	}
	return c, nil
}

// parseCommon is parse for a correct token with the common header, and returns nil for any other.
// It takes half the time, because it does not decode the header.
func parseCommon(token string, key []byte) *claims {
	rest, ok := strings.CutPrefix(token, commonHeader)
	if !ok {
		return nil
	}
	payload, encoded, _ := strings.Cut(rest, ".")
	signature, err := parser.DecodeSegment(encoded)
	if err != nil || jwt.SigningMethodHS256.Verify(token[:len(commonHeader)+len(payload)], signature, key) != nil {
		return nil
	}
	c := new(claims)
	text, err := parser.DecodeSegment(payload)
	if err != nil || json.Unmarshal(text, c) != nil {
		return nil
	}
	return c
}
