-- Holds a request until its backend has a server.

local PATIENCE_SECONDS = 60

-- Names the backend to `ekiden lb`, which answers when it is time to look again. Sleeping in short steps instead would cost
-- time, and HAProxy 2.6 forgets to wake some of the TCP connections that sleep.
local function wait_for(backend)
    local socket = core.tcp()
    socket:settimeout(2)
    local answer = socket:connect("unix@waiting.sock") and socket:send(backend .. "\n") and socket:receive()
    socket:close()
    if not answer then
        core.msleep(20)
    end
end

core.register_action("hold", { "http-req", "tcp-req" }, function(txn)
    local backend, deadline = txn.f:be_name(), core.now().sec + PATIENCE_SECONDS
    -- A boolean is a number before HAProxy 3.1, but its text is the same in all versions.
    while txn.f:nbsrv(backend) == 0 and txn.sf:stopping() == "0" and core.now().sec < deadline do
        wait_for(backend)
    end
end)
