// Usage: socket-io.mjs serve|call PORT. A socket.io server that echoes after a delay, and its clients.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";

// Unlike `import`, `require` looks in NODE_PATH.
const require = createRequire(import.meta.url);
const [role, port] = process.argv.slice(2);

// The server's first ping comes after 25 s, so nothing is sent meanwhile.
const QUIET_MS = 12_000;

function serve() {
  const server = createServer().listen(Number(port), "127.0.0.1");
  require("socket.io")(server).on("connection", (socket) => {
    socket.on("echo", (text, delay, reply) => setTimeout(reply, delay, text));
  });
}

async function call(transport, options) {
  const socket = require("socket.io-client")(`http://localhost:${port}`, {
    forceNew: true,
    ackTimeout: 60_000,
    ...options,
  });
  // The client would hide a failure by connecting again.
  socket.on("connect_error", assert.ifError);
  socket.on("disconnect", (reason) =>
    assert.equal(reason, "io client disconnect"),
  );
  const { engine } = socket.io;
  if (transport === "websocket") {
    await once(engine, "upgrade", { signal: AbortSignal.timeout(60_000) });
  }
  assert.equal(await socket.emitWithAck("echo", "now", 0), "now");
  assert.equal(await socket.emitWithAck("echo", "late", QUIET_MS), "late");
  assert.equal(engine.transport.name, transport);
  socket.close();
}

if (role === "serve") {
  serve();
} else {
  await Promise.all([call("polling", { upgrade: false }), call("websocket")]);
}
