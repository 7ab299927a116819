//go:build gate

package clients

import (
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// These tests exercise job queue libraries, using the programs in integration/clients/programs. Each program adds jobs, some of which are delayed
// or fail at first, and exits with an error unless all jobs complete. The Go libraries are tested in the module integration/programs.

func TestBullMQ(t *testing.T)   { playNodeJobs(t, "bullmq.mjs") }
func TestBull(t *testing.T)     { playNodeJobs(t, "bull.mjs") }
func TestBeeQueue(t *testing.T) { playNodeJobs(t, "bee-queue.mjs") }
func TestRSMQ(t *testing.T)     { playNodeJobs(t, "rsmq.mjs") }

func TestCelery(t *testing.T) {
	node.Trial(t)
	needs(t, "python3-celery", "/usr/bin/python3", "-c", "import celery, redis")
	external("programs", "/usr/bin/python3", "celery_jobs.py").playJobs(t)
}

func TestRQ(t *testing.T) {
	node.Trial(t)
	needs(t, "python3-rq", "/usr/bin/python3", "-c", "import rq")
	external("programs", "/usr/bin/python3", "rq_jobs.py").playJobs(t)
}

func TestSidekiq(t *testing.T) {
	node.Trial(t)
	needs(t, "ruby-sidekiq", "/usr/bin/ruby", "-e", "require 'sidekiq'")
	external("programs", "/usr/bin/ruby", "sidekiq_jobs.rb").playJobs(t)
}

func playNodeJobs(t *testing.T, program string) {
	node.Trial(t)
	external(node.InstallPrograms(t, node.OtherPrograms), "node", program).playJobs(t)
}

// playJobs runs a program that prints CRASH in the middle of its work.
func (start program) playJobs(t *testing.T) {
	start.playCrash(t, func(*clientRun) {}, func(*clientRun) {})
}
