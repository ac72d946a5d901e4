// Runs before everything else, so older versions of Node.js must understand it too.
const process = require("node:process");

// The plugins and the launcher are shell scripts. In WSL, the PATH also has the programs of Windows.
if (process.platform === "win32") {
  process.stderr.write(
    "This is Node.js for Windows, but scaling-lab runs in WSL 2 (https://learn.microsoft.com/windows/wsl/install). " +
      "Install Node.js for Linux there, and run the same command in its terminal.\n",
  );
  process.exit(1);
}

if (parseInt(process.versions.node) < 26) {
  process.stderr.write(
    `Node.js 26 or newer is needed; this is ${process.version}. See https://nodejs.org/\n`,
  );
  process.exit(1);
}
