// The entry point of the installed package. Node.js finds the names for `import` in these assignments.
require(".../typescript.cjs");
const sites = require("./sites.ts");
Object.defineProperty(exports, "__esModule", { value: true });
exports.Lab = sites.Lab;
exports.LoadBalancedSite = sites.LoadBalancedSite;
exports.program = sites.program;
