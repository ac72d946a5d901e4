import process from "node:process";
import express from "express";
import { rateLimit } from "express-rate-limit";
import morgan from "morgan";

const app = express();
app.use(morgan("common"));
app.get("/version", (_, response) => response.sendFile("/app/version"));
app.use(rateLimit({ windowMs: 15 * 60 * 1000, limit: 100 }));
app.get("/", (request, response) => response.send(`hello ${request.ip}`));
const server = app.listen(8000);
process.on("SIGTERM", () => server.close());
