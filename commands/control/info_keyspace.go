package control

import (
	"fmt"

	"github.com/millrace-io/millrace/internal/stats"
)

// keyspace writes a line for each database, with the sums over all partitions.
func (it *infoText) keyspace(f *stats.Node) {
	keys, expires, left := map[int]int{}, map[int]int{}, map[int]int64{}
	hashes := map[int]int{}
	databases := 0
	for _, db := range f.Databases {
		databases = max(databases, db.Number+1)
		keys[db.Number] += db.Keys
		expires[db.Number] += db.Expiring
		hashes[db.Number] += db.ExpiringHashes
		left[db.Number] += db.AverageTTL * int64(db.Expiring)
	}
	for i := range databases {
		if keys[i] > 0 {
			fmt.Fprintf(it, "db%d:keys=%d,expires=%d,avg_ttl=%d,subexpiry=%d\r\n", i, keys[i], expires[i], left[i]/int64(max(expires[i], 1)), hashes[i])
		}
	}
}
