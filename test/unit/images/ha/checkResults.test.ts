import { splitRow } from "../../../../images/ha/src/haproxyProcess";
import { formatCheckResult } from "../../../../lib/haproxy/serverStatus";

test.each([
  ["", "", "", "not checked yet"],
  ["INI", "", "", "not checked yet"],
  ["L7OK", "200", "", "GET /health returned 200 [L7OK]"],
  ["L7STS", "404", "Not Found", "GET /health returned 404 [L7STS]"],
  ["L7STS", "0", "", "GET /health returned an unexpected status [L7STS]"],
  ["L7OK", "0", "", "GET /health succeeded [L7OK]"],
  ["L7RSP", "", "", "GET /health got no valid HTTP response [L7RSP]"],
  ["L7TOUT", "", "", "GET /health timed out [L7TOUT]"],
  ["L4TOUT", "", "", "no connection to 10.0.0.11:3000 in time [L4TOUT]"],
  ["L4CON", "", "Connection refused", "10.0.0.11:3000 refused the connection [L4CON]"],
  ["L4CON", "", "No route to host", "no connection to 10.0.0.11:3000 [L4CON]"],
  ["L6RSP", "", "", "SSL handshake failure [L6RSP]"],
  ["L6RSP", "", "Connection closed early", "Connection closed early [L6RSP]"],
  ["L6TOUT", "", "", "the SSL handshake timed out [L6TOUT]"],
  [
    "SOCKERR",
    "",
    "",
    "10.0.0.11:3000 closed the connection before it responded to GET /health [SOCKERR]",
  ],
])(
  "the description of a health check with %s %s %s",
  (check, checkStatus, checkDetail, message) => {
    const server = {
      name: "s1",
      address: "10.0.0.11",
      port: 3000,
      status: "DOWN",
      checking: false,
      unchangedFor: 0,
    };
    expect(formatCheckResult({ ...server, check, checkStatus, checkDetail }, "/health")).toBe(
      message,
    );
  },
);

test.each([
  ["MAINT", "HAProxy's admin CLI set it to MAINT"],
  ["MAINT (resolution)", "Docker's DNS does not know its name"],
])("the description of a server with the status %s", (status, message) => {
  const server = { name: "s1", address: "", port: 0, check: "L7OK", checking: false };
  expect(formatCheckResult({ ...server, status, unchangedFor: 0 }, "/health")).toBe(message);
});

test.each([
  ["a,b,", ["a", "b", ""]],
  ['a,"no, not now",10.0.0.11:3000', ["a", "no, not now", "10.0.0.11:3000"]],
  ['"he said ""no""",,c', ['he said "no"', "", "c"]],
])("splits a CSV row of HAProxy's statistics: %s", (row, cells) => {
  expect(splitRow(row).slice(0, cells.length)).toEqual(cells);
});
