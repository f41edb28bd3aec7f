# frozen_string_literal: true

# The Sidekiq 6 program of "make bench-libraries". Usage: ruby sidekiq_jobs.rb --version | ADDRESS
#
# For each number on standard input, it adds that many jobs one by one, and then processes them. It prints
# the seconds that both took.
require 'sidekiq'
require 'sidekiq/launcher'

CONCURRENCY = 10
FINISHED = Thread::Queue.new

# A job that only reports its end.
class Welcome
  include Sidekiq::Worker

  def perform(user)
    FINISHED.push(user)
  end
end

def now
  Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

def measure(address, jobs)
  Sidekiq.redis = { url: "redis://#{address}", size: 2 * CONCURRENCY }
  launcher = Sidekiq::Launcher.new(Sidekiq.options.merge(queues: ['default'], concurrency: CONCURRENCY))
  began = now
  jobs.times { |user| Welcome.perform_async(user) }
  launcher.run
  jobs.times { FINISHED.pop }
  now - began
end

# A launcher takes seconds to stop, so each runs in a process that just exits.
def serve(address)
  $stdout.sync = true
  Redis.silence_deprecations = true
  Sidekiq.logger = Logger.new($stderr, level: :error)
  $stdin.each_line do |line|
    child = fork do
      puts measure(address, Integer(line))
      exit!(true)
    end
    exit(false) unless Process.wait2(child).last.success?
  end
end

if ARGV.first == '--version'
  puts Sidekiq::VERSION
else
  serve(ARGV.first)
end
