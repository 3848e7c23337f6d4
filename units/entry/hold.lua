-- SPDX-License-Identifier: Apache-2.0
-- Holds a request until its backend has a server, or sets txn.is_late after 10 seconds and the service's StopDelay=: a copy that is
-- replaced in place takes no requests during that time.

local PAUSE_MS, LIMIT_MS = 50, 10000
local HEADER = "x-fleet-hold-until"
local seen = {} -- by backend; all requests that wait share one look at its statistics

local function now_ms()
    local now = core.now()
    return now.sec * 1000 + now.usec // 1000
end

local function has_server(name)
    local backend = core.backends[name or ""]
    if not backend then
        return false
    end
    if not seen[name] or now_ms() - seen[name].at_ms >= PAUSE_MS then
        seen[name] = { at_ms = now_ms(), has_server = backend:get_stats().act > 0 }
    end
    return seen[name].has_server
end

-- A process that a reload has replaced learns of no more endpoints, so it hands the request to the new one, with its deadline.
core.register_action("hold", { "http-req" }, function(txn)
    local deadline_ms = math.min(tonumber(txn.sf:req_hdr(HEADER)) or math.huge, now_ms() + LIMIT_MS + txn:get_var("txn.entry_delay_ms"))
    txn.http:req_del_header(HEADER)
    while now_ms() < deadline_ms do
        core.msleep(PAUSE_MS)
        if txn.sf:stopping() == "1" then
            txn.http:req_set_header(HEADER, tostring(deadline_ms))
            txn:set_var("txn.entry_backend", txn:get_var("txn.entry_backend"):find("^_grpc%.") and "hold-h2" or "hold")
            return
        elseif has_server(txn:get_var("txn.entry_backend")) then
            return
        end
    end
    txn:set_var("txn.is_late", true)
end)
