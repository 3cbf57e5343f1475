# Sidekiq with its default settings. test/system/queues/workers.ts describes how it is run.
require 'sidekiq'

$stdout.sync = true

class NoteJob
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }
  FAILED = []

  # A flaky job fails once, so it passes through the sorted set of retries.
  def perform(job)
    if job.start_with?('flaky') && !FAILED.include?(job)
      FAILED << job
      raise 'it needs another attempt'
    end
    puts "ran #{job}"
  end
end

if $PROGRAM_NAME == __FILE__
  $stdin.each_line do |line|
    job = line.strip
    job.start_with?('later') ? NoteJob.perform_in(1, job) : NoteJob.perform_async(job)
    puts 'added'
  rescue StandardError => e
    puts "refused #{e.message.inspect}"
  end
end
