# Sidekiq with Sentinel: the producer, and the job for the sidekiq program.
require 'sidekiq'

Redis.silence_deprecations = true
$stdout.sync = true

sentinels = ENV.fetch('SENTINELS').split(',').map do |addr|
  host, port = addr.split(':')
  { host: host, port: port.to_i, password: 'sentinel-secret' }
end
server = { url: 'redis://mymaster/1', sentinels: sentinels, role: :master, network_timeout: 1 }
Sidekiq.configure_client { |config| config.redis = server }
Sidekiq.configure_server { |config| config.redis = server }
Sidekiq.logger.level = Logger::WARN

# Finish reports that it has run.
class Finish
  include Sidekiq::Worker

  def perform(key)
    $stdout.write("DONE #{key}\n")
  end
end

unless Sidekiq.server?
  $stdin.each_line(chomp: true) do |key|
    Finish.perform_async(key)
    puts 'OK'
  rescue StandardError => e
    puts e.inspect
  end
end
