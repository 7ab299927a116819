package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"filippo.io/age"

	"github.com/millrace-io/millrace/internal/textfile"
)

// ErrKey is wrapped by the error for a file that none of the given keys can decrypt.
var ErrKey = errors.New("pass the file that contains the private key with --backup-key-file")

// CheckKey returns an error unless public is empty or an age public key.
func CheckKey(public string) error {
	if public == "" {
		return nil
	}
	_, err := recipient(public)
	return err
}

func recipient(public string) (age.Recipient, error) {
	if strings.HasPrefix(strings.ToUpper(public), "AGE-SECRET-KEY") {
		return nil, errors.New("backup-key must be the public key (age1...), not the private key")
	}
	r, err := age.ParseX25519Recipient(public) //lint:ignore SA1019 users have these keys
	if err != nil {
		return nil, errors.New("backup-key must be an age public key as printed by age-keygen: age1 followed by 58 characters")
	}
	return r, nil
}

// Encrypt returns a writer that encrypts to a public key, or passes data through if public is empty. Closing it does not close the
// underlying writer.
func Encrypt(to io.Writer, public string) (io.WriteCloser, error) {
	if public == "" {
		return unclosed{to}, nil
	}
	r, err := recipient(public)
	if err != nil {
		return nil, err
	}
	return age.Encrypt(to, r)
}

type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }

// Keys is a set of private keys. The zero value is an empty set.
type Keys struct{ all []age.Identity }

// ReadKeys reads a key file in the format of age-keygen, which may hold several keys. An empty path yields no keys.
func ReadKeys(path string) (Keys, error) {
	if path == "" {
		return Keys{}, nil
	}
	file, err := textfile.Read(path)
	if err != nil {
		return Keys{}, fmt.Errorf("backup-key-file: %w", err)
	}
	all, err := age.ParseIdentities(bytes.NewReader(trimLines(file)))
	if err != nil { // not wrapped: the message may quote the key file
		return Keys{}, fmt.Errorf("backup-key-file: %s must contain age private keys (AGE-SECRET-KEY-1...), one per line", path)
	}
	return Keys{all}, nil
}

// trimLines removes white space and invisible characters from both ends of each line. Copying a key often adds them.
func trimLines(text []byte) (trimmed []byte) {
	invisible := func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
	for line := range bytes.Lines(text) {
		trimmed = append(append(trimmed, bytes.TrimFunc(line, invisible)...), '\n')
	}
	return trimmed
}

// Public returns the public key of each private key.
func (k Keys) Public() (all []string) {
	for _, id := range k.all {
		if own, ok := id.(*age.X25519Identity); ok {
			all = append(all, own.Recipient().String())
		}
	}
	return all
}

// Decrypt returns a reader that decrypts data which Encrypt encrypted to the same public key.
func (k Keys) Decrypt(from io.Reader, public string) (io.Reader, error) {
	if public == "" {
		return from, nil
	}
	for _, id := range k.all {
		if own, ok := id.(*age.X25519Identity); ok && own.Recipient().String() == public {
			return age.Decrypt(from, id)
		}
	}
	return nil, fmt.Errorf("the file is encrypted for key %.70q: %w", public, ErrKey)
}
