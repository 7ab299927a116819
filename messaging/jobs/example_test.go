package jobs_test

import (
	"context"
	"fmt"
	"log"
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

type Letter struct{ To string }

var Mail = jobs.Type[Letter, string]{Name: "mail", Timeout: time.Minute}

func send(_ context.Context, letter Letter) (string, error) {
	return "sent to " + letter.To, nil
}

func Example() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	queue, err := jobs.Open(millracetest.ForExample(), "jobs")
	if err != nil {
		log.Fatal(err)
	}
	go jobs.Worker(queue, Mail.Handle(send)).Run(ctx)

	id, err := Mail.Add(ctx, queue, Letter{To: "eve"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(Mail.Result(ctx, queue, id))
	// Output: sent to eve <nil>
}

func TestReminder(t *testing.T) {
	ctx, server := t.Context(), millracetest.Run(t)
	queue, err := jobs.Open(server.URL(), "jobs")
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	worker := messaging.Managed{Run: jobs.Worker(queue, Mail.Handle(send)).Run}
	worker.Start(ctx)
	defer worker.Stop(ctx)

	id, err := Mail.Add(ctx, queue, Letter{To: "eve"}, jobs.Options{Delay: 24 * time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	server.Advance(24 * time.Hour)
	if receipt, err := Mail.Result(ctx, queue, id); receipt != "sent to eve" {
		t.Errorf("got %q, %v", receipt, err)
	}
}
