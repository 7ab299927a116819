package api

import (
	"net"
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/web/loopback"
)

func TestSweepKeepsTheLimitOfBusyCallers(t *testing.T) {
	var r rates
	busy := loopback.Client{From: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	idle := loopback.Client{From: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	start := time.Unix(1e9, 0)
	if r.allow(idle, 1, start) != nil || r.allow(busy, 1, start.Add(time.Minute)) != nil {
		t.Fatal("a first call was rejected")
	}
	if r.allow(busy, 1, start.Add(time.Minute+time.Millisecond)) == nil {
		t.Error("a second call within a millisecond was allowed")
	}
	if len(r.callers) != 1 {
		t.Errorf("%d limiters, want only the busy caller's", len(r.callers))
	}
}
