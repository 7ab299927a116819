// Package rdb reads and writes Redis' RDB format. It parses the payloads of DUMP and FUNCTION DUMP, so that RESTORE can import data
// from Redis, and reads RDB files of Redis or Valkey key by key (FileReader). It also writes payloads that Redis can restore, and RDB
// files that Redis can load (FileWriter).
//
// Invariants:
//
//  1. No input causes a panic. Invalid input yields ErrChecksum or ErrFormat. A valid checksum is not trusted, because anyone can
//     compute one.
//  2. Memory is allocated only for bytes that are present, never for a length that the input merely declares. LZF may decompress at
//     most maxDecompressed bytes per payload.
//  3. A value returned by Parse is fully validated: IDs ascend, the counts agree, and every pending entry has one consumer.
//  4. Parse and ParseLibraries accept exactly what they accepted in Millrace 0.3.0, because logs that contain RESTORE are replayed.
//     ParseVersion15 is frozen in the same way. FileKey reads any version, and converts newer encodings.
//  5. FileKey's EachElement, Stream and Measure decompress one element at a time, regardless of the value's uncompressed size.
//
// The layout of a payload (integers are little endian unless noted):
//
//	type      1 byte: 0 string; 15, 19, 21, 26, 27 stream (of Redis 5, 7.0, 7.2, 8.6, 8.8); lists, hashes,
//	          sets and sorted sets as in collection.go
//	value     as below
//	version   2 bytes, the RDB version: up to 14 for Parse; 15 is Redis 8.10, 80 is Valkey 9
//	checksum  8 bytes, CRC-64 (Jones) of all preceding bytes
//
// In FUNCTION DUMP, type and value are replaced by the byte 245 and the source (string) of each library.
//
//	length    by the 2 high bits of the first byte: 0 the other 6 bits; 1 those and the next byte;
//	          2 with 0x80 four bytes, with 0x81 eight, big endian; 3 see string
//	string    length, bytes; or 0xC0, 0xC1, 0xC2: an integer of 1, 2, 4 bytes; or
//	          0xC3: compressed length, uncompressed length, LZF data
//	stream    number of nodes; for each its first ID (string of 16 bytes, big endian)
//	          and a listpack (string); length, last ID; from 19 on first ID, highest
//	          deleted ID, entries added; number of groups, each:
//	group     name (string), last-delivered ID; from 19 on entries read; number of
//	          pending entries, each: ID (16 bytes, big endian), delivery time in ms
//	          (8 bytes), delivery count; number of consumers, each:
//	consumer  name (string), seen time in ms (8 bytes); from 21 on active time
//	          (8 bytes); number of its pending entries, each the ID (16 bytes)
//
// In type 27, the consumers of a group are followed by the number of entries released by XNACK and their IDs (16 bytes each). From
// type 26 on, the groups are followed by the idempotency state: the retention of idempotent IDs in seconds, and their maximum number
// per producer; the number of producers, each with its name (string) and the number of its IDs, each a string and the ID of its entry;
// the total number of IDs ever added, and of duplicate calls.
//
// A number without a stated size is encoded as a length. An ID without a stated size is two lengths.
//
// The listpack of a node contains the number of live entries, of deleted entries and of field names, the names, and 0. Each entry
// follows as: flags (1 deleted, 2 same names as the node); ms and sequence relative to the node's ID; the number of fields (unless
// flag 2); alternating names (unless flag 2) and values; the number of the entry's preceding listpack elements.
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
//	22        like 24, but without the earliest deadline: deadlines are absolute. In Valkey: number of fields, each:
//	          field, value, deadline (8 bytes) or -1
//	23        like 25, but without the earliest deadline
//	29        names: 0 and a listpack, or 1, their number and strings; a listpack of a template's ID and the values
//	31        names as in 29; the values (strings)
//	30, 32    only in files: a listpack of a template's ID and the values; the ID and the values (strings). The
//	          template comes earlier: opcode 242, ID, number of names, the names
//
// In a file, a value has no version or checksum of its own. The opcodes between keys are described in file_shape.go.
//
// Packages commands, export and redisimport import this package. It imports only package streams. It opens no files: FileReader reads
// from the reader passed to it.
package rdb
