// Package rdb reads the payloads of Redis' DUMP and FUNCTION DUMP, so that RESTORE can take data over from a Redis, and
// the files in which a Redis or Valkey keeps its data, key by key (FileReader). It also writes payloads that a Redis can restore, and files
// that it loads (FileWriter).
//
// Invariants:
//
//  1. No input makes it panic. Bytes that cannot be a value give ErrChecksum or ErrFormat.
//     A good checksum proves nothing, as anybody can compute one.
//  2. It allocates memory for bytes that are there, never for a length that the input only
//     claims to have. LZF may unpack at most maxUnpacked bytes in a payload.
//  3. A value from Parse is checked to the last entry: IDs ascend, the counts agree, and
//     every pending entry has one consumer.
//  4. Parse and ParseLibraries accept exactly what they accepted in Millrace 0.3.0, because logs with RESTORE are replayed.
//     ParseVersion15 is fixed in the same way. FileKey reads any version, and converts newer encodings.
//  5. EachElement, Stream and Measure of a FileKey unpack one element at a time, whatever the whole value unpacks to.
//
// A payload, integers little endian unless said otherwise:
//
//	type      1 byte: 0 string; 15, 19, 21, 26, 27 stream (of Redis 5, 7.0, 7.2, 8.6, 8.8); lists, hashes,
//	          sets and sorted sets as in collection.go
//	value     as below
//	version   2 bytes, of the format: up to 14 for Parse; 15 is Redis 8.10, 80 is Valkey 9
//	checksum  8 bytes, CRC-64 (Jones) of all before it
//
// FUNCTION DUMP has for each library the byte 245 and its source (string) in place of type and value.
//
//	length    2 high bits of the first byte: 0 the other 6; 1 these and a byte;
//	          2 with 0x80 four bytes, with 0x81 eight, big endian; 3 see string
//	string    length, bytes; or 0xC0, 0xC1, 0xC2: an integer of 1, 2, 4 bytes; or
//	          0xC3: length packed, length unpacked, bytes of LZF
//	stream    number of nodes; for each its first ID (string of 16 bytes, big endian)
//	          and a listpack (string); length, last ID; from 19 on first ID, highest
//	          deleted ID, entries added; number of groups, each:
//	group     name (string), last-delivered ID; from 19 on entries read; number of
//	          pending entries, each: ID (16 bytes, big endian), delivery time in ms
//	          (8 bytes), delivery count; number of consumers, each:
//	consumer  name (string), seen time in ms (8 bytes); from 21 on active time
//	          (8 bytes); number of its pending entries, each the ID (16 bytes)
//
// In type 27 the number of entries that XNACK has released follows the consumers of a group, then their IDs (16 bytes each). From
// type 26 on there are, behind the groups: how long idempotent IDs are remembered in seconds, and how many for each producer; the number
// of producers, each with its name (string) and the number of its IDs, each a string and the ID of its entry; how many IDs there ever
// were, and how many repeated calls.
//
// Numbers without a size are lengths. An ID without a size is two lengths.
//
// The listpack of a node: entries, deleted, number of names, the names, 0; then
// for each entry flags (1 deleted, 2 names are those of the node), ms and sequence
// minus the node's, without flag 2 the number of fields; names (without flag 2) and
// values in turn; the number of elements of the entry but this one.
//
// The value of a collection, by its type:
//
//	1, 2      list, set: number of elements, each a string
//	4         hash: number of fields, each with its value (strings)
//	3, 5      sorted set: number of members, each a string with its score: as text after its
//	          length (1 byte; 253 NaN, 254 and 255 infinite), or 8 bytes
//	24        hash with deadlines: the earliest one in ms (8 bytes), number of fields, each: its deadline minus
//	          the earliest plus 1, or 0; field, value
//	10, 14    list: a ziplist (string); number of ziplists, the ziplists
//	18        list: number of nodes, each 1 and an element, or 2 and a listpack
//	11        set: width of a number, count (4 bytes each), the numbers
//	12, 13    sorted set, hash: a ziplist
//	9         hash: a zipmap
//	16 17 20  hash, sorted set, set: a listpack
//	25        hash with deadlines: the earliest one (8 bytes), a listpack of field, value, deadline
//
// ParseVersion15 and FileKey also read these hashes:
//
//	22        as 24 without the earliest deadline: the deadlines are absolute. In Valkey: number of fields, each:
//	          field, value, deadline (8 bytes) or -1
//	23        as 25 without the earliest deadline
//	29        names: 0 and a listpack, or 1, their number and strings; a listpack of a template's ID and the values
//	31        names as in 29; the values (strings)
//	30, 32    only in files: a listpack of a template's ID and the values; the ID and the values (strings). The
//	          template comes earlier: code 242, ID, number of names, the names
//
// In a file a value has no version and no checksum of its own. What stands between the keys is in file_shape.go.
//
// Packages commands, export and moving import this one. It knows only package streams. It opens no file: FileReader reads from a reader that it
// is given.
package rdb
