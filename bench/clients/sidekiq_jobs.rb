# The Sidekiq workload of the clients/... cases, for sidekiq -r. doc.go describes the interface.
require 'sidekiq'

CALLERS = Integer(ENV.fetch('BENCH_CALLERS'))
HANDLED = Queue.new

Redis.silence_deprecations = true if defined?(Redis) && Redis.respond_to?(:silence_deprecations=)

class EmptyJob
  include Sidekiq::Worker

  def perform(_payload)
    HANDLED << true
  end
end

def now
  Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

def cpu_time
  Process.clock_gettime(Process::CLOCK_PROCESS_CPUTIME_ID)
end

# Adds jobs on all callers, and returns how many it added.
def add_jobs
  deadline = now + Integer(ENV.fetch('BENCH_MILLISECONDS')) / 1000.0
  max_jobs = Integer(ENV.fetch('BENCH_UNITS'))
  threads = Array.new(CALLERS) do |first|
    Thread.new do
      (first...max_jobs).step(CALLERS).count { now < deadline && EmptyJob.perform_async(Random.bytes(50).unpack1('H*')) }
    end
  end
  threads.sum(&:value)
end

Sidekiq.configure_server do |config|
  config.logger = Sidekiq::Logger.new($stderr, level: :warn)
  settings = config.respond_to?(:options) ? config.options : config # Sidekiq 7 has no options
  settings[:concurrency] = CALLERS
  config.redis = { url: "redis://#{ENV.fetch('BENCH_HOST')}:#{ENV.fetch('BENCH_PORT')}/0" }

  # Sidekiq starts its handlers after this block, and stores its statistics when it shuts down.
  config.on(:startup) do
    began = now
    cpu_before = cpu_time
    jobs = add_jobs
    Thread.new do
      jobs.times { HANDLED.pop }
      puts "#{jobs} #{now - began} #{cpu_time - cpu_before}"
      Process.kill('TERM', Process.pid)
    end
  end
end
