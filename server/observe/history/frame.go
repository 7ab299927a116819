package history

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

const (
	frameBegin  = "\xf1\x9c\x01" // the last byte is the version
	frameHeader = len(frameBegin) + 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendFrame(b, payload []byte) []byte {
	b = append(b, frameBegin...)
	length := binary.LittleEndian.AppendUint32(nil, uint32(len(payload)))
	b = append(b, length...)
	b = binary.LittleEndian.AppendUint32(b, checksum(length, payload))
	return append(b, payload...)
}

func checksum(length, payload []byte) uint32 {
	return crc32.Update(crc32.Checksum(length, castagnoli), castagnoli, payload)
}

// eachFrame calls fn for each valid frame of a file. follows is false for the first frame, and for a frame that comes after a gap.
func eachFrame(b []byte, fn func(payload []byte, follows bool)) {
	follows := false
	for {
		if payload, ok := frameAt(b); ok {
			fn(payload, follows)
			b, follows = b[frameHeader+len(payload):], true
			continue
		}
		if len(b) == 0 {
			return
		}
		next := bytes.Index(b[1:], []byte(frameBegin))
		if next < 0 {
			return
		}
		b, follows = b[1+next:], false
	}
}

func frameAt(b []byte) (payload []byte, ok bool) {
	if len(b) < frameHeader || string(b[:len(frameBegin)]) != frameBegin {
		return nil, false
	}
	length, sum := b[len(frameBegin):][:4], binary.LittleEndian.Uint32(b[len(frameBegin)+4:])
	n := binary.LittleEndian.Uint32(length)
	b = b[frameHeader:]
	if uint64(n) > uint64(len(b)) || checksum(length, b[:n]) != sum {
		return nil, false
	}
	return b[:n], true
}
