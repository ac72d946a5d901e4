-- Chooses a node for a request when no node of its service is healthy; see lib/haproxy/parts/noHealthyNode.hbs.

-- How long a request waits for a node: usually, and while an update switches the last node to another version.
local HOLD_S = 6
local SWITCH_HOLD_S = 30
local POLL_MS = 50

local function now_ms()
  local time = core.now()
  return time.sec * 1000 + time.usec // 1000
end

-- Lists the best nodes that accept connections: healthy ones, else those whose check timed out, else those whose check
-- returned an error. During a switch, an error means that the node is still starting.
local function list_nodes(backend, is_switching)
  local healthy, busy, failing = {}, {}, {}
  for name, server in pairs(core.backends[backend].servers) do
    local stats = server:get_stats()
    local node = { name = name, cookie = stats.cookie }
    local check = stats.status:find("^DOWN") and stats.check_status or ""
    if stats.status:find("^UP") or stats.status == "no check" then
      table.insert(healthy, node)
    elseif check:find("L7TOUT") then
      table.insert(busy, node)
    elseif check:find("L7STS") and not is_switching then
      table.insert(failing, node)
    end
  end
  return (#healthy > 0 and healthy) or (#busy > 0 and busy) or failing
end

-- Thousands of requests can wait at the same time, so they share one list for each backend.
local lists = {}

local function read_nodes(backend, is_switching)
  local list = lists[backend]
  if not list or now_ms() - list.at >= POLL_MS then
    list = { at = now_ms(), nodes = list_nodes(backend, is_switching) }
    lists[backend] = list
    -- A deleted server keeps its guid while Lua refers to it, and could be added again only with a reload.
    collectgarbage()
  end
  return list.nodes
end

local function send_to_one_of(nodes, txn, cookie)
  local chosen = nodes[math.random(#nodes)]
  for _, node in ipairs(nodes) do
    if cookie and node.cookie == cookie then chosen = node end
  end
  txn:set_var("txn.last_resort", chosen.name)
  if chosen.cookie and chosen.cookie ~= cookie then txn:set_var("txn.last_resort_cookie", chosen.cookie) end
end

core.register_action("await_node", { "http-req" }, function(txn, cookie_name)
  local backend = txn.f:be_name()
  local is_switching = now_ms() < (tonumber(txn:get_var("txn.switch_until")) or 0)
  local deadline = now_ms() + 1000 * (is_switching and SWITCH_HOLD_S or HOLD_S)
  while now_ms() < deadline do
    local nodes = read_nodes(backend, is_switching)
    if #nodes > 0 then return send_to_one_of(nodes, txn, txn.f:req_cook(cookie_name)) end
    core.msleep(POLL_MS)
  end
end, 1)
