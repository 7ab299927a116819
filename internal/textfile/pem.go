package textfile

import (
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
)

// ReadPEM is Read for certificates and keys, for which a binary file needs other advice.
func ReadPEM(path string) ([]byte, error) {
	text, err := Read(path)
	if errors.Is(err, errNoMark) {
		return nil, fmt.Errorf("%w, or convert it from DER or PKCS #12 to PEM with openssl", err)
	}
	return text, err
}

// certificateStart matches the first line of a certificate that is not commented out.
var certificateStart = regexp.MustCompile(`(?m)^[^#\n]*-----BEGIN CERTIFICATE-----`)

// CheckCertificates returns an error if a PEM file has a malformed certificate block, which package pem
// would skip silently. text is a result of Plain.
func CheckCertificates(path string, text []byte) error {
	starts := certificateStart.FindAllIndex(text, -1)
	for i, start := range starts {
		end := len(text)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		if block, _ := pem.Decode(text[start[0]:end]); block == nil || block.Type != "CERTIFICATE" {
			return fmt.Errorf("%s: certificate %d is truncated or is not valid PEM", path, i+1)
		}
	}
	return nil
}
