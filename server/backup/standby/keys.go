package standby

import (
	"context"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// publicKeys returns the public keys whose private keys the node has.
func (s *Standby) publicKeys() []string {
	keys, _ := backup.ReadKeys(s.o.Live.Config().BackupKeyFile) // an unreadable file has no keys
	return keys.Public()
}

// lacksKey reports whether the node lacks the private key for backup-key.
func (s *Standby) lacksKey() bool {
	key := s.o.Live.Config().BackupKey
	return key != "" && !slices.Contains(s.publicKeys(), key)
}

// whoLacksKey describes a node that could not follow the archive because it lacks the private key. It returns "" if there is none.
func (s *Standby) whoLacksKey(ctx context.Context) string {
	const lacks = "the archive is encrypted, and %s lacks the private key that a standby needs: restart the node with --backup-key-file"
	if s.lacksKey() {
		return fmt.Sprintf(lacks, "this node")
	}
	for node, p := range s.askAll(ctx) {
		if p.LacksKey {
			return fmt.Sprintf(lacks, "node "+meta.FormatID(node))
		}
	}
	return ""
}

// keepEncrypting sets backup-key before a promotion, if the archive is encrypted and the setting is empty. If no archive file was read
// since startup, it assumes encryption if the node has a private key.
func (s *Standby) keepEncrypting() error {
	key := ""
	if s.last != nil {
		key = s.last.Key
	} else if own := s.publicKeys(); len(own) > 0 {
		key = own[0]
	}
	if key == "" || s.o.Live.Config().BackupKey != "" {
		return nil
	}
	if err := s.o.Live.Set([][2]string{{"backup-key", key}}); err != nil {
		return fmt.Errorf("set backup-key to the key of the encrypted archive: %w", err)
	}
	s.o.Logger.Info("backup-key set to the key of the archive", "backup-key", key)
	return nil
}
