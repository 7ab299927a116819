package rafttest

import (
	"math/rand/v2"
	"sync"
)

// Fault names a store call that fails, or a type of message that is late.
type Fault string

// The store calls that write. A full disk can fail them, and the node must keep running.
const (
	StoreLogs          Fault = "StoreLogs"
	StoreConfiguration Fault = "StoreLogs of a configuration"
	StoreReplacement   Fault = "StoreLogs after DeleteRange"
	DeleteRange        Fault = "DeleteRange"
	SetUint64          Fault = "SetUint64"
	Set                Fault = "Set"
	CreateSnapshot     Fault = "Create"
	WriteSnapshot      Fault = "Write"
	CloseSnapshot      Fault = "Close"
)

// The store calls that read. The node may stop if one fails.
const (
	FirstIndex    Fault = "FirstIndex"
	LastIndex     Fault = "LastIndex"
	GetLog        Fault = "GetLog"
	GetUint64     Fault = "GetUint64"
	Get           Fault = "Get"
	ListSnapshots Fault = "List"
	OpenSnapshot  Fault = "Open"
)

// The messages.
const (
	Heartbeat       Fault = "heartbeat"
	AppendEntries   Fault = "AppendEntries"
	RequestPreVote  Fault = "RequestPreVote"
	RequestVote     Fault = "RequestVote"
	InstallSnapshot Fault = "InstallSnapshot"
	TimeoutNow      Fault = "TimeoutNow"
)

// The faults, by kind.
var (
	Writes   = []Fault{StoreLogs, StoreConfiguration, StoreReplacement, DeleteRange, SetUint64, Set, CreateSnapshot, WriteSnapshot, CloseSnapshot}
	Reads    = []Fault{FirstIndex, LastIndex, GetLog, GetUint64, Get, ListSnapshots, OpenSnapshot}
	Messages = []Fault{Heartbeat, AppendEntries, RequestPreVote, RequestVote, InstallSnapshot, TimeoutNow}
)

// Injector decides which calls and messages are affected. Several replicas may share one. The zero
// value injects nothing.
type Injector struct {
	mu    sync.Mutex // guards the fields below
	fault Fault
	left  int
	oneIn int
	hits  int
}

// Inject replaces the fault. It affects one occurrence in oneIn at random, and at most times of them.
func (in *Injector) Inject(f Fault, times, oneIn int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.fault, in.left, in.oneIn = f, times, oneIn
}

// Heal ends the fault. Messages that are already late still arrive.
func (in *Injector) Heal() { in.Inject("", 0, 1) }

// Hits returns the number of affected calls and messages so far.
func (in *Injector) Hits() int {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.hits
}

// Strikes reports whether this occurrence of a call or message is affected.
func (in *Injector) Strikes(f Fault) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if f != in.fault || in.left == 0 || rand.IntN(in.oneIn) != 0 {
		return false
	}
	in.left--
	in.hits++
	return true
}

func (in *Injector) pending(f Fault) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return f == in.fault && in.left > 0
}
