package tiered

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/packs"
)

// The RPCs with which nodes copy packs from each other.
var (
	// readPack returns the next piece of a pack.
	readPack = rpc.Method[packRequest, packPiece]{Name: "tiered.ReadPack"}
	// offerPacks announces a batch of the packs that are referenced by a snapshot which the caller is about to send.
	offerPacks = rpc.Method[offerRequest, rpc.None]{Name: "tiered.Offer"}
	// fetchFile makes the called node fetch one file's worth of the packs announced by offerPacks. The timeout allows for a huge pack;
	// a lost link is noticed sooner.
	fetchFile = rpc.Method[fetchRequest, fetchResponse]{Name: "tiered.FetchFile", Timeout: 10 * time.Minute}
)

// prefetchPacks makes the called node load the packs for commands that are about to be logged.
var prefetchPacks = rpc.Method[prefetchRequest, rpc.None]{Name: "tiered.Prefetch", Timeout: time.Second}

// damagedRanges returns the parts of a pack's entries that the called node cannot read.
var damagedRanges = rpc.Method[packs.Key, damageResponse]{Name: "tiered.DamagedRanges", Timeout: time.Minute}

// lostWithin allows for reading a whole disk. A lost link is noticed sooner.
const lostWithin = 24 * time.Hour

// The steps of MILLRACE LOST on each node.
var (
	listLost    = rpc.Method[listRequest, []groupLosses]{Name: "tiered.ListLost", Timeout: lostWithin, Stage: rpc.Serving}
	dropLost    = rpc.Method[dropRequest, rpc.None]{Name: "tiered.DropLost", Timeout: lostWithin, Stage: rpc.Serving}
	salvageLost = rpc.Method[rpc.None, rpc.None]{Name: "tiered.SalvageLost", Timeout: lostWithin, Stage: rpc.Serving}
)

type listRequest struct{ Verify bool }

type groupLosses struct {
	Group uint32
	Lost  stats.LostList
}

type dropRequest struct {
	Digests map[uint32]string // by Raft group
	Others  []uint64          // the nodes that must confirm that they have no copy
	DryRun  bool
}

type damageResponse struct{ Ranges []damagedRange }

type damagedRange struct{ From, To uint64 }

type prefetchRequest struct{ Commands []announced }

type announced struct {
	DB       int
	Args     [][]byte
	Internal bool
}

type packRequest struct {
	Key    packs.Key
	Offset uint64
}

type packPiece struct {
	Length uint64 // of the whole pack
	Bytes  []byte
}

type offerRequest struct {
	Group    uint32
	Index    uint64 // of the snapshot
	Position uint64 // the number of packs in earlier requests
	Packs    []offeredPack
}

type offeredPack struct {
	Key  packs.Key
	Size uint64
}

type fetchRequest struct {
	Group uint32
	Index uint64
	Hurry uint8 // 1 to write without throttling
}

type fetchResponse struct {
	Left uint64 // the number of packs that are still missing
}
