#!/bin/sh
# Writes the addresses of the nodes into haproxy.cfg, once, and starts HAProxy.
cp /lab/haproxy.cfg /tmp
sed -i "s/<s1>/$S1_ADDRESS/" /tmp/haproxy.cfg
sed -i "s/<s2>/$S2_ADDRESS/" /tmp/haproxy.cfg
exec haproxy -W -f /tmp/haproxy.cfg
