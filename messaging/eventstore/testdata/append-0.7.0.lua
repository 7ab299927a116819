-- KEYS: the aggregate, the topic.
-- ARGV: the expected ID of the newest event, the first and the last ID of the new events. Then for each of
-- these: its ID, how many strings its fields have, and these strings.
-- Returns nil if the events are added. Otherwise it returns the events that have their IDs.
local newest = redis.call('XREVRANGE', KEYS[1], '+', '-', 'COUNT', 1)[1]
if (newest and newest[1] or '0-0') ~= ARGV[1] then
  return redis.call('XRANGE', KEYS[1], ARGV[2], ARGV[3])
end
redis.call('XLEN', KEYS[2]) -- if the topic is no stream, this fails before anything is added
local i = 4
while ARGV[i] do
  local last = i + 1 + ARGV[i + 1]
  redis.call('XADD', KEYS[1], ARGV[i], unpack(ARGV, i + 2, last))
  redis.call('XADD', KEYS[2], '*', unpack(ARGV, i + 2, last))
  i = last + 1
end
return false
