package tiered

import (
	"testing"

	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/storage/packs"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	key := packs.Key{Index: 300, Group: 2, Count: 1, Hash: [16]byte{7}}
	rpctest.Golden(t, readPack, packRequest{key, 128}, packPiece{131, []byte("abc")})
	rpctest.Golden(t, offerPacks, offerRequest{2, 300, 5, []offeredPack{{key, 9}, {key, 128}}}, rpc.None{})
	rpctest.Golden(t, prefetchPacks, prefetchRequest{[]announced{{3, [][]byte{[]byte("repack")}, true}}}, rpc.None{})
	rpctest.Golden(t, damagedRanges, key, damageResponse{[]damagedRange{{0, 300}}})
	rpctest.Golden(t, fetchFile, fetchRequest{2, 300, 1}, fetchResponse{4})
}
