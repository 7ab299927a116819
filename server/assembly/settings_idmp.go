package assembly

import (
	"encoding/json"
	"maps"

	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/partitions"
)

const (
	idmpRecordName    = "idmp.json"
	idmpRecordVersion = 1
)

// idmpRecord is the format of idmp.json. With it, a start can tell a changed configuration from one
// that CONFIG SET has overridden since.
type idmpRecord struct {
	Version int `json:"version"`
	// Explicit has the stream-idmp-* settings that were configured at the node's last start. The
	// duration is in seconds.
	Explicit map[string]int64 `json:"explicit"`
}

// syncIDMP applies the explicit stream-idmp-* settings that have changed since the node's last start,
// if they are larger than the stored values. A smaller value would turn retries into duplicates.
// Without a valid record of that start, it only records the settings.
//
// The record is written last, so the next start repeats an attempt that has failed.
func (n *Node) syncIDMP() error {
	file := n.disk.DataDir.File(idmpRecordName)
	text, err := file.Read()
	if err != nil {
		return err
	}
	var last idmpRecord
	recorded := json.Unmarshal(text, &last) == nil && last.Version == idmpRecordVersion
	isPrimary := n.role.Get().Role == meta.Leads && !n.partitions.Follows()
	if recorded && !isPrimary {
		return nil // a standby has the values of its primary, so a change awaits its first start as a primary
	}

	explicit := map[string]int64{}
	for _, s := range partitions.ExplicitIDMP(n.live.Config()) {
		explicit[s.Name] = s.Value
		if !recorded || s.Value == last.Explicit[s.Name] {
			continue
		}
		increased, err := n.partitions.Settings.Increase(s)
		if err != nil {
			return err
		}
		if increased {
			n.logger.Info("increased a cluster-wide setting to this node's configured value", "setting", s.Name, "value", s.Value)
		}
	}
	if recorded && maps.Equal(explicit, last.Explicit) {
		return nil
	}

	if err := n.disk.Log.Sync(); err != nil { // after a crash, the log must have what the record counts as applied
		return err
	}
	text, err = json.Marshal(idmpRecord{Version: idmpRecordVersion, Explicit: explicit})
	if err != nil {
		return err
	}
	return file.Write(text)
}
