-- KEYS: the aggregate, the topic.
-- ARGV: the mode, the expected ID of the newest event, the first and the last ID of the new events,
-- their number, and a divisor for the topic's limits. Then for each event: its ID, how many strings
-- its fields have, and these strings.
-- Returns nil if the events are added. Otherwise it returns the events that have their IDs.
local aggregate, topic = KEYS[1], KEYS[2]
local mode, expectedID, firstID, lastID = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local count = tonumber(ARGV[5])
local divisor = tonumber(ARGV[6])
local firstEvent = 7
local unique = redis.error_reply('UNIQUE the topic has UNIQUEBY')

-- Returns the positions in ARGV of the first and the last field string of the event at a position.
local function fieldsAt(at)
  return at + 2, at + 1 + ARGV[at + 1]
end

local function isError(reply)
  return type(reply) == 'table' and reply.err ~= nil
end

-- Returns a stream's length, bytes and settings by name, or nil if the user may not read them.
-- Redis has no settings, and neither has a missing stream.
local function inspect(key)
  local known, allowed = pcall(redis.acl_check_cmd, 'XQ.INFO', key)
  if not known then
    return {}
  end
  if not allowed then
    return nil
  end
  local reply = redis.pcall('XQ.INFO', key)
  if isError(reply) then
    return string.find(reply.err, 'no such key', 1, true) and {} or nil
  end
  local stream = {}
  for i = 1, #reply, 2 do
    stream[reply[i]] = reply[i + 1]
  end
  local words = stream.settings
  local i = 1
  while words[i] do
    local name = words[i]
    if name == 'ACKED' then -- the only setting of a plain stream that has no value
      i = i + 1
    else
      stream[name] = words[i + 1]
      i = i + 2
    end
  end
  return stream
end

-- Returns an upper bound for the stored size of all events but the last. The server compares a
-- stream with REFUSEBYTES before it adds an entry, so the size of the last one does not matter.
local function bytesBeforeLast()
  local entryOverhead, stringOverhead = 36, 5
  local bytes, at = 0, firstEvent
  for _ = 2, count do
    local from, to = fieldsAt(at)
    bytes = bytes + entryOverhead
    for i = from, to do
      bytes = bytes + #ARGV[i] + stringOverhead
    end
    at = to + 1
  end
  return bytes
end

-- Returns an error if a limit would reject the last event: FULL, unless waiting cannot help.
local function checkLimit(key, stream, setting, used, added)
  local limit = tonumber(stream[setting])
  if key == topic and divisor > 1 then
    limit = math.floor(limit / divisor)
    setting = 'half of the ' .. setting
  else
    setting = 'the ' .. setting
  end
  if added >= limit then
    return redis.error_reply('ERR the events exceed ' .. setting .. ' of ' .. key ..
      ': append fewer at once, or raise the limit')
  end
  if used + added >= limit then
    return redis.error_reply('FULL The events do not fit within ' .. setting .. ' of ' .. key)
  end
end

local function checkSpace(key, stream)
  local tooMany = stream.REFUSE and checkLimit(key, stream, 'REFUSE', stream.length, count - 1)
  local tooLarge = stream.REFUSEBYTES and
    checkLimit(key, stream, 'REFUSEBYTES', stream.bytes, bytesBeforeLast())
  return tooMany or tooLarge
end

-- Compares entry IDs as text, because Lua's numbers lack the precision.
local function isAfter(id, other)
  local ms, seq = string.match(id, '(%d+)-(%d+)')
  local otherMs, otherSeq = string.match(other, '(%d+)-(%d+)')
  local a, b = ms, otherMs
  if ms == otherMs then
    a, b = seq, otherSeq
  end
  return #a > #b or (#a == #b and a > b)
end

local function newestID(key)
  local newest = redis.call('XREVRANGE', key, '+', '-', 'COUNT', 1)[1]
  return newest and newest[1] or '0-0'
end

local published = {} -- the IDs that this run has added to the topic

-- Adds the events to the topic, and returns an error if it rejects one. If after is given, it also
-- detects an event that UNIQUEBY has absorbed: XADD then returns the ID of an earlier entry.
local function publish(after)
  local at = firstEvent
  for n = 1, count do
    local from, to = fieldsAt(at)
    local id = redis.pcall('XADD', topic, '*', unpack(ARGV, from, to))
    if isError(id) then
      return id
    end
    if after and not isAfter(id, published[n - 1] or after) then
      return unique
    end
    published[n] = id
    at = to + 1
  end
end

-- Adds the events to the aggregate, and returns an error if it rejects one.
local function record()
  local at = firstEvent
  for _ = 1, count do
    local from, to = fieldsAt(at)
    local id = redis.pcall('XADD', aggregate, ARGV[at], unpack(ARGV, from, to))
    if isError(id) then
      return id
    end
    at = to + 1
  end
end

-- Deletes this run's entries from the topic, and returns the error to reply with.
local function retract(cause)
  for _, id in ipairs(published) do
    local deleted = redis.pcall('XDEL', topic, id)
    if isError(deleted) then -- not the code of the cause, because a retry would add them again
      return redis.error_reply('ERR the topic keeps events of a failed append, from entry ' .. id ..
        ': ' .. cause.err .. '; ' .. deleted.err)
    end
  end
  return cause
end

local length = redis.pcall('XLEN', topic)
if isError(length) then -- the topic is not a plain stream; Redis 6.2 keeps the code only with pcall
  return length
end
if length == 0 and mode == 'reject-empty' then
  return redis.error_reply('EMPTY the topic has no entries')
end
if newestID(aggregate) ~= expectedID then
  return redis.call('XRANGE', aggregate, firstID, lastID)
end

local settings = inspect(topic)
if settings and settings.UNIQUEBY then
  return unique
end
local refusal = settings and checkSpace(topic, settings)
if not refusal and count > 1 then
  refusal = checkSpace(aggregate, inspect(aggregate) or {})
end
if refusal then
  return refusal
end

-- The topic is written first, because of the failures that cannot be checked: a last ID that is too
-- high, or settings that the user may not read. Its entries can be deleted again, whereas a deleted
-- entry of the aggregate would leave its version unusable.
local failure = publish(not settings and newestID(topic)) or record()
if failure then
  return retract(failure)
end
return false
