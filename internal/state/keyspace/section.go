package keyspace

// SectionWriter receives the sections of a snapshot, in order. It must not retain body after Section returns.
type SectionWriter interface {
	Section(kind uint8, body []byte) error
}

// SectionReader returns the sections in the order in which they were written, then io.EOF.
// body is valid until the next call.
type SectionReader interface {
	Next() (kind uint8, body []byte, err error)
}

// The section kinds; see doc.go for their contents.
const (
	sectionHeader uint8 = 1 + iota
	sectionKey
	sectionString
	sectionStream
	sectionChunk
	sectionChunks
	sectionGroup
	sectionBlocks
	sectionEnd
	sectionProducers
	sectionIIDs
	sectionUsers
	sectionRetention
	sectionScheduled
	sectionScripts
	sectionRows
	sectionMembers
	sectionLibraries
	sectionPacks
	sectionOwnership
	sectionTopic
	sectionShard
	sectionModes
	sectionBroadcast
	sectionNames
	sectionIndex
	sectionIndexed
	sectionScarce
	sectionTrimmed
	sectionWorkflows
	sectionUserHistory
)

func sectionName(kind uint8) string {
	names := [...]string{"header", "key", "string", "stream", "chunk", "chunks", "group", "blocks", "end", "producers", "iids", "users", "retention", "scheduled", "scripts", "rows", "members", "libraries", "packs", "holding", "topic", "shard", "modes", "broadcast", "names", "index", "indexed", "scarce", "trimmed", "workflows", "user history"}
	if kind < sectionHeader || kind > sectionUserHistory {
		return "unknown"
	}
	return names[kind-sectionHeader]
}

const (
	formatVersion       = 2
	formatWithMore      = 3         // written when there are users, scripts or libraries
	formatWithPacks     = 4         // written when there are packs
	formatWithTopics    = 5         // written when there are topics
	formatWithBlocks    = 6         // written when there are shared packs
	formatWithModes     = 7         // written when the mode of a database is not zero
	formatWithBroadcast = 8         // written after the first two-phase commit of a command for all partitions
	formatWithoutIDMP   = 1         // read, but not written
	gatherBytes         = 256 << 10 // approximate size up to which chunks and blocks share a section
)
