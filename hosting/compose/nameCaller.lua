-- Lets the relay name its caller. Docker's DNS knows the container of each address, also after a restart, but HAProxy itself
-- cannot make a reverse lookup.

local TIMEOUT_SECONDS = 5
local PTR, INTERNET = 12, 1

-- The bytes of an IPv4 or IPv6 address.
local function parseAddress(text)
  if not text:find(":") then
    return string.char(text:match("(%d+)%.(%d+)%.(%d+)%.(%d+)"))
  end
  local function pack(groups)
    return (groups:gsub("(%x+):?", function(group) return string.pack(">I2", tonumber(group, 16)) end))
  end
  local head, tail = text:match("^(.-)::(.*)$")
  head, tail = pack(head or text), pack(tail or "")
  return head .. string.rep("\0", 16 - #head - #tail) .. tail
end

local function formatQuestion(address)
  local isIpv4 = #address == 4
  local name = ""
  for _, byte in ipairs({ address:reverse():byte(1, -1) }) do
    if isIpv4 then
      name = name .. string.pack("s1", tostring(byte))
    else
      name = name .. string.format("\1%x\1%x", byte & 15, byte >> 4)
    end
  end
  return name .. string.pack(">s1s1BI2I2", isIpv4 and "in-addr" or "ip6", "arpa", 0, PTR, INTERNET)
end

-- Reads a domain name (RFC 1035, 4.1.4). Returns its labels, and the position after it.
local function parseName(message, position)
  local labels = {}
  while message:byte(position) ~= 0 do
    -- Docker compresses only the name that repeats the question.
    if message:byte(position) >= 192 then return labels, position + 2 end
    labels[#labels + 1], position = string.unpack("s1", message, position)
  end
  return labels, position + 1
end

local function ask(query)
  local socket = core.tcp()
  socket:settimeout(TIMEOUT_SECONDS)
  local isSent = socket:connect("127.0.0.11", 53) and socket:send(string.pack(">s2", query))
  local length = isSent and socket:receive(2)
  local response = length and socket:receive((string.unpack(">I2", length)))
  socket:close()
  return response
end

-- Returns a name such as shop-worker-1.shop_default, or nil.
local function lookUp(address)
  local query = string.pack(">I2I2I2I2I2I2", 1, 0, 1, 0, 0, 0) .. formatQuestion(address)
  local response = ask(query)
  if not response or string.unpack(">I2", response, 7) == 0 then return nil end
  local _, afterOwner = parseName(response, #query + 1)
  -- Type, class, time to live and length come before the name.
  local labels = parseName(response, afterOwner + 10)
  return table.concat(labels, ".")
end

-- Docker would pass the question about a gateway or about another computer on to the host's DNS server.
local function canBeContainer(address, own)
  local networkBytes = #address == 4 and 2 or 8
  return address:byte(-1) ~= 1 and address:sub(1, networkBytes) == own:sub(1, networkBytes)
end

core.register_action("name-caller", { "tcp-req" }, function(txn)
  local address = parseAddress(txn.f:src())
  if not canBeContainer(address, parseAddress(txn.f:dst())) then return end
  -- Each connection gets its own lookup, because a new container can have the address of one that has just stopped.
  local name = lookUp(address)
  if name then txn:set_var("sess.caller", name) end
end)
