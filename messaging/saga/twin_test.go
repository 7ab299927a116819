package saga_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

var (
	seedFlag  = flag.Uint64("seed", 1, "seed of the random test")
	sagasFlag = flag.Int("sagas", 20, "how many sagas the random test has")
)

// stepFaults specifies the failures of one step of one saga.
type stepFaults struct {
	refused      bool // Do fails permanently
	failures     int  // failures of Do before it succeeds; it never succeeds if this is at least attempts
	replyLost    bool // when Do fails, it has done its work, and only the reply is lost
	undoFailures int  // how often Undo fails permanently before it succeeds
}

const attempts = 30 // more than the injected faults use up

func drawStepFaults(rng *rand.Rand) stepFaults {
	f := stepFaults{refused: rng.IntN(15) == 0, failures: max(0, rng.IntN(6)-3), replyLost: rng.IntN(2) == 0, undoFailures: max(0, rng.IntN(6)-4)}
	if rng.IntN(30) == 0 {
		f.failures = 10 * attempts
	}
	return f
}

// impose makes the service fail for a key as f specifies.
func (f stepFaults) impose(s *service, key string) {
	s.acts["do "+key] = func(_ context.Context, n int) error {
		if !f.refused && n > f.failures {
			return nil
		}
		if f.replyLost {
			_ = s.book(key)
		}
		if f.refused {
			return messaging.Permanent(errors.New("refused"))
		}
		return errors.New("busy")
	}
	s.acts["undo "+key] = func(_ context.Context, n int) error {
		if n <= f.undoFailures {
			return messaging.Permanent(errors.New("can't be undone"))
		}
		return nil
	}
}

// twin returns how a saga ends in a program that never crashes: it runs the steps in order, and undoes them if one fails.
func twin(faults []stepFaults) (status saga.Status, done []string) {
	for i, f := range faults {
		if f.refused || f.failures >= attempts {
			return saga.Undone, nil
		}
		done = append(done, string(rune('a'+i)))
	}
	return saga.Done, done
}

// Workers are killed, the server loses power, steps fail, replies are lost, and stuck sagas are redriven. Each saga still ends as its
// twin does, and every booking belongs to a saga that is done.
func TestSagasEndAsTheirTwins(t *testing.T) {
	t.Parallel()
	t.Logf("-seed %d", *seedFlag)
	rng := rand.New(rand.NewPCG(*seedFlag, 0))
	server := millracetest.Run(t)
	s := newService(acts{})
	g := trips(open(t, server.URL()), "trips", s.steps("a", "b", "c", "d", "e"))
	g.Worker.Retry.Attempts, g.Worker.Lease, g.Worker.Drain = attempts, 200*time.Millisecond, time.Millisecond
	plans := map[string][]stepFaults{}
	for i := range *sagasFlag {
		id := fmt.Sprint("trip ", i)
		for _, step := range g.Steps {
			f := drawStepFaults(rng)
			f.impose(s, "trips/"+url.PathEscape(id)+"/"+step.Name)
			plans[id] = append(plans[id], f)
		}
		start(t, g, id)
	}
	crew := make([]func(), 3)
	engage := func(i int) {
		b := open(t, server.URL())
		w := *g
		store := *g.Store
		store.Broker, w.Store = b, &store
		ctx, stop := context.WithCancel(t.Context())
		startWorker(ctx, t, &w)
		crew[i] = func() {
			_ = b.Close()
			stop()
		}
	}
	for i := range crew {
		engage(i)
	}

	kills, cuts, redriven := 0, 0, 0
	last, over, events, next := "0", map[string]bool{}, 0, 0
	for deadline := time.Now().Add(waittest.Patience); len(over) < *sagasFlag; {
		if time.Now().After(deadline) {
			t.Fatalf("%d of %d sagas are over after %d kills and %d power cuts", len(over), *sagasFlag, kills, cuts)
		}
		read, err := g.Store.Broker.Client().XRead(t.Context(), &redis.XReadArgs{Streams: []string{"trips", last}, Block: 50 * time.Millisecond}).Result()
		if err != nil {
			advanced, _ := messaging.Redrive(t.Context(), g.Store.Broker, "trips", saga.Group)
			redriven += advanced
			continue
		}
		for _, e := range read[0].Messages {
			last = e.ID
			events++
			if status := e.Values["ce-type"]; status == "saga.done" || status == "saga.undone" {
				over[e.Values["key"].(string)] = true
			}
		}
		if events < next {
			continue
		}
		next = events + 1 + rng.IntN(*sagasFlag)
		if rng.IntN(3) == 0 {
			server.Crash()
			cuts++
			continue
		}
		i := rng.IntN(len(crew))
		crew[i]()
		engage(i)
		kills++
	}
	t.Logf("%d sagas, %d events, %d workers killed, %d power cuts, %d dead letters redriven", *sagasFlag, events, kills, cuts, redriven)

	var books []string
	for id, faults := range plans {
		wantStatus, wantDone := twin(faults)
		status, state, err := g.Status(t.Context(), id)
		if status != wantStatus || !slices.Equal(state.Done, wantDone) || err != nil {
			t.Errorf("%s is %s with %v, %v; want %s with %v. Its fates: %+v", id, status, state, err, wantStatus, wantDone, faults)
		}
		for _, step := range wantDone {
			books = append(books, "trips/"+url.PathEscape(id)+"/"+step)
		}
	}
	slices.Sort(books)
	if !slices.Equal(s.books(), books) {
		t.Errorf("booked are %v, want %v", s.books(), books)
	}
}
