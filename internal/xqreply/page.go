package xqreply

import (
	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// RedriveOf decodes a reply of XQ.REDRIVE.
func RedriveOf(reply *redis.Cmd) (moved int64, next string, err error) {
	next, err = ScanPage(reply, &moved)
	return moved, next, err
}

// ScanPage decodes a reply of a cursor and a result. next is empty at the end of the range.
func ScanPage(reply *redis.Cmd, result any) (next string, err error) {
	if err := redisconn.Scan(reply, &next, result); err != nil || next == "0-0" {
		return "", err
	}
	return next, nil
}
