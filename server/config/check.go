package config

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"unicode"
)

func notEmpty(value string) error {
	if value == "" {
		return errors.New("must not be empty")
	}
	return nil
}

func isAddr(value string) error {
	_, port, err := net.SplitHostPort(value)
	if err != nil {
		return errors.New("must be host:port")
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return errors.New("must end in a port between 0 and 65535")
	}
	return nil
}

// isAddrOrEmpty accepts an address or the empty string.
func isAddrOrEmpty(value string) error {
	if value == "" {
		return nil
	}
	return isAddr(value)
}

// isHTTPAddr accepts an address, the empty string, or httpAuto.
func isHTTPAddr(value string) error {
	if value == httpAuto {
		return nil
	}
	return isAddrOrEmpty(value)
}

// isTokenKey accepts the empty string, or a key that is as long as HS256 requires (RFC 7518).
func isTokenKey(value string) error {
	if value != "" && len(value) < 32 {
		return errors.New("must have at least 32 bytes: generate a key with ACL GENPASS")
	}
	return nil
}

// isJoin accepts a list of addresses, which may be empty, or joinWait.
func isJoin(value string) error {
	if value == joinWait {
		return nil
	}
	return isAddrList(value)
}

// isAddrList accepts a comma-separated list of addresses, which may be empty.
func isAddrList(value string) error {
	for _, addr := range splitList(value) {
		if err := isAddr(addr); err != nil {
			return fmt.Errorf("%w (separate multiple addresses with commas)", err)
		}
	}
	return nil
}

// splitList splits a list at commas and white space.
func splitList(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// isPermission accepts octal file permissions.
func isPermission(value string) error {
	if n, err := strconv.ParseUint(value, 8, 16); err != nil || n > 0o777 {
		return errors.New("must be an octal file mode, such as 700")
	}
	return nil
}

// isVersion accepts three numbers separated by dots: client libraries such as rueidis expect that form.
func isVersion(value string) error {
	parts := strings.Split(value, ".")
	for _, part := range parts {
		if _, err := strconv.ParseUint(part, 10, 16); err != nil {
			return errors.New("must be a three-part version, such as 7.4.0")
		}
	}
	if len(parts) != 3 {
		return errors.New("must be a three-part version, such as 7.4.0")
	}
	return nil
}
