#!/usr/bin/env ruby
# frozen_string_literal: true

# A node for the workload broadcast: it tells its neighbours what is new until they confirm it.

require 'json'
require 'set'

$stdout.sync = true
lock = Mutex.new
name = nil
known = Set.new
unconfirmed = {}

post = ->(dest, body) { $stdout.write("#{JSON.generate({ src: name, dest: dest, body: body })}\n") }
learn = lambda do |sender, values|
  fresh = values.select { |value| known.add?(value) }
  unconfirmed.each { |neighbour, waiting| waiting.merge(fresh) unless neighbour == sender }
end

Thread.new do
  loop do
    sleep 0.2
    lock.synchronize do
      unconfirmed.each do |neighbour, waiting|
        post.call(neighbour, { type: 'gossip', messages: waiting.to_a }) unless waiting.empty?
      end
    end
  end
end

$stdin.each_line do |line|
  src, body = JSON.parse(line).values_at('src', 'body')
  reply = { type: "#{body['type']}_ok", in_reply_to: body['msg_id'] }
  lock.synchronize do
    case body['type']
    when 'init' then name = body['node_id']
    when 'topology' then unconfirmed = body['topology'][name].to_h { |neighbour| [neighbour, Set.new] }
    when 'broadcast' then learn.call(src, [body['message']])
    when 'read' then reply[:messages] = known.to_a
    when 'gossip' then learn.call(src, reply[:messages] = body['messages'])
    when 'gossip_ok' then next unconfirmed[src].subtract(body['messages'])
    end
    post.call(src, reply)
  end
end
