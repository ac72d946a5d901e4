import process from "node:process";
import express from "express";
import morgan from "morgan";
import { Server } from "socket.io";

const app = express();
app.use(morgan("common"));
app.get("/version", (_, response) => response.sendFile("/app/version"));
app.get("/", (_, response) => response.send('<script src="/socket.io/socket.io.js"></script>'));
const io = new Server(app.listen(8000));
io.on("connection", (socket) => socket.on("say", (text) => io.emit("said", text)));
process.on("SIGTERM", () => io.close(() => process.exit()));
