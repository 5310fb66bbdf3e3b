require 'active_record'
require 'que'

puts Que::VERSION
ActiveRecord::Base.establish_connection(ENV['DATABASE_URL'])
Que.connection = ActiveRecord
Que.migrate!(version: Que::Migrations::CURRENT_VERSION)
DONE = Queue.new

class Note < Que::Job
  self.maximum_retry_count = 0

  def run(number)
    DONE << number
    raise 'unlucky' if number == 13
  end
end

Que.bulk_enqueue { 20.times { |number| Note.enqueue(number) } }
lockers = Array.new(2) { Que::Locker.new(poll_interval: 1, worker_priorities: [nil, nil]) }
p Array.new(20) { DONE.pop }.sort
lockers.each(&:stop!)
listener = Que::Locker.new(poll: false)
sleep 0.1 while Que.execute('SELECT 1 FROM que_lockers').empty?
Note.enqueue(20, job_options: { tags: ['notified'] })
p DONE.pop
listener.stop!
p Que.job_stats.map { |row| row.except(:oldest_run_at) }, Que.job_states
Que.migrate!(version: 0)
