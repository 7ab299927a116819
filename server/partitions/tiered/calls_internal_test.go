package tiered

import (
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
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
	lost := stats.LostList{Ranges: []stats.LostRange{{Stream: "s", First: "1-1", Last: "2-1", Entries: 2}}, Entries: 2, Digest: "ab"}
	rpctest.Golden(t, listLost, listRequest{true}, []groupLosses{{2, lost}})
	rpctest.Golden(t, dropLost, dropRequest{map[uint32]string{2: "ab"}, []uint64{7}, true}, rpc.None{})
	rpctest.Golden(t, salvageLost, rpc.None{}, rpc.None{})
	rpctest.Golden(t, fetchFile, fetchRequest{2, 300, 1}, fetchResponse{4})
}
