-- A wrk script that deposits 1 into one of 1,000 accounts, with a new idempotency key each time.
-- The arguments are the path, in which KEY stands for the account, and optionally a file. Once that
-- file exists, the script sends only requests that get a 404.

local threads = {}
local path, stop_file, prefix
local count = 0
local is_stopped = false
statuses = {}

function setup(thread)
  table.insert(threads, thread)
end

function init(args)
  path = args[1]
  stop_file = args[2]
  prefix = io.open("/proc/sys/kernel/random/uuid"):read("*l")
  if not stop_file then
    -- wrk is faster if it need not pass responses to the script.
    response = nil
  end
end

function request()
  count = count + 1
  is_stopped = is_stopped or (stop_file and count % 16 == 0 and io.open(stop_file))
  if is_stopped then
    return wrk.format("GET", "/api/bank.Account/0/nothing")
  end
  local headers = { ["Content-Type"] = "application/json", ["Idempotency-Key"] = prefix .. count }
  return wrk.format("POST", (path:gsub("KEY", math.random(0, 999))), headers, '{"amount":1}')
end

function response(status)
  statuses[status] = (statuses[status] or 0) + 1
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format(
    "result %6.0f/s  p50 %5.1f ms  p99 %5.1f ms  %d failed",
    summary.requests / summary.duration * 1e6,
    latency:percentile(50) / 1e3,
    latency:percentile(99) / 1e3,
    errors.connect + errors.read + errors.write + errors.timeout + errors.status
  ))
  local line = "statuses"
  for status, number in pairs(threads[1]:get("statuses")) do
    line = line .. " " .. status .. "=" .. number
  end
  print(line)
end
