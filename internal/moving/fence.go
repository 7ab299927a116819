package moving

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// A fence has a Redis refuse all writes with NOREPLICAS, and go on to answer reads: it says that a write needs a million replicas
// more than before. So the old number can still be read from the new one. Where a write needed no replica because of a lag of 0, it is
// two million.
const (
	fenceReplicas = 1_000_000
	fenceLag      = "10" // s
)

// setting returns the name and the value of a setting whose name was another one before Redis 5.
func (a *asked) setting(pattern string) (name, value string, err error) {
	found, err := redis.Strings(a.ask("CONFIG", "GET", pattern))
	if err == nil && len(found) < 2 {
		err = errors.New("there is no setting " + pattern)
	}
	if err != nil {
		return "", "", err
	}
	return found[0], found[1], nil
}

func (a *asked) set(name string, value any) error {
	_, err := a.ask("CONFIG", "SET", name, value)
	return err
}

// scriptsPass reports whether the fence does not hold for scripts, as before Redis 7.
func (a *asked) scriptsPass() (bool, error) {
	info, err := a.info("server")
	major, _, _ := strings.Cut(info["redis_version"], ".")
	n, _ := strconv.Atoi(major)
	return n < 7, err
}

// holdScripts has scripts wait where the fence lets them pass, or ends that. A Redis before 6.2 can't do it.
func (a *asked) holdScripts(how ...any) error {
	passes, err := a.scriptsPass()
	if err == nil && passes {
		_, err = a.ask("CLIENT", how...)
	}
	if refused, is := err.(redis.Error); is && strings.HasPrefix(string(refused), "ERR") {
		return nil
	}
	return err
}

// fence has the Redis take no writes from now on.
func (a *asked) fence() error {
	if err := a.refuseWrites(); err != nil {
		return err
	}
	const forEver = 10 * 365 * 24 * time.Hour
	return a.holdScripts("PAUSE", forEver.Milliseconds(), "WRITE")
}

// unfence has the Redis take writes again.
func (a *asked) unfence() error { return errors.Join(a.takeWrites(), a.holdScripts("UNPAUSE")) }

func (a *asked) refuseWrites() error {
	name, value, err := a.setting("min-*-to-write")
	if err != nil {
		return err
	}
	lagName, lag, err := a.setting("min-*-max-lag")
	if err != nil {
		return err
	}
	replicas, err := strconv.Atoi(value)
	if err != nil || replicas >= fenceReplicas {
		return err
	}
	if lag == "0" {
		replicas += fenceReplicas
		if err := a.set(lagName, fenceLag); err != nil {
			return err
		}
	}
	return a.set(name, replicas+fenceReplicas)
}

func (a *asked) takeWrites() error {
	name, value, err := a.setting("min-*-to-write")
	if err != nil {
		return err
	}
	replicas, err := strconv.Atoi(value)
	if err != nil || replicas < fenceReplicas {
		return err
	}
	if err := a.set(name, replicas%fenceReplicas); err != nil || replicas < 2*fenceReplicas {
		return err
	}
	lagName, _, err := a.setting("min-*-max-lag")
	if err != nil {
		return err
	}
	return a.set(lagName, 0)
}

// Fence has the Redis refuse writes, and Run end when everything from before has come.
func (f *Follower) Fence() error {
	f.mu.Lock()
	r := f.replica
	f.mu.Unlock()
	f.fenced.Store(true)
	if r.snapshot.Load() == 0 {
		return errors.New("the Redis is being copied again: try it later")
	}
	if err := f.asked.fence(); err != nil {
		return fmt.Errorf("have the Redis refuse writes: %w", err)
	}
	offset, err := f.asked.offset()
	if err != nil {
		return err
	}
	r.endAt(offset)
	time.AfterFunc(maxFenced, func() { r.to.fail(errLastWrites) }) // harmless once all is read
	return nil
}

// maxFenced is how long programs wait for the last writes to come, as when the link breaks just then.
const maxFenced = 30 * time.Second

var errLastWrites = fmt.Errorf("the last writes of the Redis have not reached the node within %v", maxFenced)

// offset returns how many bytes the Redis has had for its replicas.
func (a *asked) offset() (int64, error) {
	info, err := a.info("replication")
	if err != nil {
		return 0, err
	}
	offset, err := strconv.ParseInt(info["master_repl_offset"], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("learn how much the Redis has sent: %w", err)
	}
	return offset, nil
}

// Unfence has the Redis take writes again.
func (f *Follower) Unfence() error { return f.asked.unfence() }

// Unfence has a Redis take writes again that a Follower has left with a fence.
func Unfence(ctx context.Context, old *Old) error {
	a, err := old.connect(ctx)
	if err != nil {
		return err
	}
	return errors.Join(a.unfence(), a.close())
}
