import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

/** The `spec` of an API that pushes three messages to each subscription. */
export const PUSH_API = {
  type: "message",
  listeners: [{ type: "subscription", entrypoints: [{ type: "webhook", qos: "at-least-once" }] }],
  endpointGroups: [
    {
      name: "default",
      type: "mock",
      endpoints: [{ name: "sample", type: "mock", configuration: { messageContent: "hello", messageCount: 3 } }],
    },
  ],
  plans: [{ name: "Push", mode: "push", status: "published", validation: "auto" }],
};

/** Starts the receiver of a webhook on loopback. It responds with `status`, and counts the messages that it accepts. */
export async function startCallback(status: number) {
  const server = createServer((request, response) => {
    if (callback.status === 200) callback.accepted++;
    request.resume();
    response.writeHead(callback.status).end();
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`;
  const callback = { url, status, accepted: 0 };
  return callback;
}
