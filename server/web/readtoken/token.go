package readtoken

import (
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// MaxSize is the limit on a token's length in bytes. Common proxies accept a URL with such a token.
	MaxSize = 4096
	// maxSeconds is in the year 5138. As milliseconds it is in 1973, so it separates the two units.
	maxSeconds = 1e11
	// notBeforeLeeway is how far the signer's clock may be ahead. Many libraries set nbf to the current time.
	notBeforeLeeway = time.Minute
)

// ErrExpired is returned by Verify and Grant.Check at and after a token's expiry.
var ErrExpired = errors.New("the read token has expired: get a new one")

var (
	errMalformed = errors.New("the read token is malformed: it must be a JWT in which exp and nbf are numbers, " +
		"streams and stream_prefixes are arrays of strings, and stream_jobs is an array of objects with stream, group and id")
	errAlgorithm  = errors.New("the read token uses an unsupported algorithm: sign it with HS256")
	errSignature  = errors.New("the read token has an invalid signature: sign it with http-token-key")
	errKeyRemoved = errors.New("the key that signed the read token was removed: get a new token")
)

// claims is the payload of a token. Other claims are ignored, whatever their type.
type claims struct {
	// Claims is nil: the library calls its methods only to validate. The times are validated here,
	// as numbers, because the library's conversion overflows.
	jwt.Claims `json:"-"`
	Scope
	Expires   *float64 `json:"exp"`
	NotBefore float64  `json:"nbf,omitempty"`
}

func (c *claims) check(now time.Time) error {
	switch {
	case c.Expires == nil:
		return errors.New("the read token has no expiry: set the claim exp")
	case *c.Expires >= maxSeconds || c.NotBefore >= maxSeconds:
		return errors.New("exp or nbf of the read token appears to be in milliseconds: use Unix seconds")
	case !now.Before(timeOf(*c.Expires)):
		return ErrExpired
	case now.Add(notBeforeLeeway).Before(timeOf(c.NotBefore)):
		return errors.New("the read token is not valid yet: its claim nbf is more than 60 seconds ahead; check the clocks")
	}
	return c.Scope.check()
}

func timeOf(seconds float64) time.Time { return time.UnixMilli(int64(max(seconds, 0) * 1000)) }

// Sign returns a token for a scope. The expiry is rounded up to a whole second.
func Sign(key string, scope Scope, expires time.Time) (string, error) {
	if err := scope.check(); err != nil {
		return "", err
	}
	for _, name := range scope.names() {
		if !utf8.ValidString(name) { // JSON would replace the bytes, and so name another stream
			return "", fmt.Errorf("a read token cannot contain %q, which is not UTF-8", name)
		}
	}
	seconds := float64(expires.Add(time.Second - 1).Unix())
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, &claims{Scope: scope, Expires: &seconds}).SignedString([]byte(key))
	if err != nil {
		return "", fmt.Errorf("sign read token: %w", err)
	}
	if err := checkSize(token); err != nil {
		return "", err
	}
	return token, nil
}

func checkSize(token string) error {
	if len(token) > MaxSize {
		return fmt.Errorf("the read token has %d bytes, and the limit is %d: name fewer streams or jobs, or use a prefix", len(token), MaxSize)
	}
	return nil
}

// Keys are the keys that a node accepts. Empty ones are ignored.
type Keys [2]string

// Grant is a verified token.
type Grant struct {
	Scope
	expires time.Time
	key     string
}

var parser = jwt.NewParser(jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Name}), jwt.WithoutClaimsValidation())

// Verify returns what a token grants, if one of the keys signed it and it is valid now.
func Verify(token string, keys Keys, now time.Time) (Grant, error) {
	if err := checkSize(token); err != nil {
		return Grant{}, err
	}
	for _, key := range keys {
		if key == "" {
			continue
		}
		var c claims
		parsed, err := parser.ParseWithClaims(token, &c, func(*jwt.Token) (any, error) { return []byte(key), nil })
		switch { // the library's errors may quote the token
		case errors.Is(err, jwt.ErrTokenMalformed):
			return Grant{}, errMalformed
		case parsed.Method != jwt.SigningMethodHS256:
			return Grant{}, errAlgorithm
		case err != nil:
			continue
		}
		if err := c.check(now); err != nil {
			return Grant{}, err
		}
		return Grant{c.Scope, timeOf(*c.Expires), key}, nil
	}
	return Grant{}, errSignature
}

// Check returns an error if the token has expired, or its key is no longer among keys.
func (g *Grant) Check(keys Keys, now time.Time) error {
	switch {
	case !now.Before(g.expires):
		return ErrExpired
	case !slices.Contains(keys[:], g.key):
		return errKeyRemoved
	}
	return nil
}
