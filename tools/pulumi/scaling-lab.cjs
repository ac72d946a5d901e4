#!/usr/bin/env node
// After an upgrade, `npx scaling-lab` links to this older path until npm has installed the new packages.
require("./bin/scaling-lab");
