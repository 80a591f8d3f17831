-- wrk … URL -- KIND FIRST COUNT sends COUNT writes, three for each job, and prints the seconds.
-- KIND is `task` or `keyed`. A job's writes are apart, as if it had waited for each response.
local ffi = require("ffi")
ffi.cdef("int clock_gettime(int, long *); void _exit(int);")

local JOBS_AT_ONCE = 100
local PATHS = { "/charges", "/receipts", "/tickets" }
local kind, first, count, began
local sent, done = -1, 0 -- wrk discards the first request

local function seconds()
	local time = ffi.new("long[2]")

	ffi.C.clock_gettime(1, time)
	return tonumber(time[0]) + tonumber(time[1]) / 1e9
end

local function uuid(n)
	return string.format("%08x-7c1d-4e5f-9a3b-%012x", (n * 2654435761) % 4294967296, n * 40503)
end

function init(args)
	kind, first, count, began = args[1], tonumber(args[2]), tonumber(args[3]), seconds()
end

function request()
	local n = first + math.max(sent, 0)
	local job = math.floor(n / (3 * JOBS_AT_ONCE)) * JOBS_AT_ONCE + n % JOBS_AT_ONCE
	local body = '{"invoice":"' .. job .. '","amount":"12.50","currency":"EUR"}'
	local identity = kind == "keyed" and "Idempotency-Key: " .. uuid(n) or
		"Counterfoil-Task: billing/" .. job .. "\r\nCounterfoil-Attempt: " .. uuid(job)

	sent = sent + 1
	if sent > count then
		return "GET /.counterfoil/help HTTP/1.1\r\n" -- incomplete, so the connection idles
	end
	return "POST " .. PATHS[math.floor(n / JOBS_AT_ONCE) % 3 + 1] .. " HTTP/1.1\r\nHost: api\r\n" ..
		"Authorization: Bearer bench\r\nContent-Type: application/json\r\nContent-Length: " .. #body ..
		"\r\n" .. identity .. "\r\n\r\n" .. body
end

function response(status)
	done = done + 1
	if status ~= 201 or done == count then
		io.write("\n", seconds() - began, "\n")
		io.flush()
		ffi.C._exit(status == 201 and 0 or 1)
	end
end
