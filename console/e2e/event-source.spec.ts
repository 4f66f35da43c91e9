/** A message API with the browser's own `EventSource`, in front of Mosquitto. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import type { Page } from "@playwright/test";
import { expect, test } from "./fixtures";
import { freePorts } from "./programs.support";

/** Starts Mosquitto on a free port. It saves its sessions when it stops. */
async function broker(folder: string) {
  const home = execFileSync("sh", ["../tools/install.sh", "brokers"], { encoding: "utf8" }).trim();
  const [port = 0] = await freePorts(1);
  const settings = `user root\npersistence true\nlistener ${port} 127.0.0.1\nallow_anonymous true\n`;
  await writeFile(join(folder, "mosquitto.conf"), settings);
  const start = async () => {
    const running = spawn(join(home, "sbin/mosquitto"), ["-c", "mosquitto.conf"], { cwd: folder, stdio: "ignore" });
    await expect(async () => {
      const socket = connect(port, "127.0.0.1");
      await once(socket, "connect");
      socket.destroy();
    }).toPass();
    return async () => {
      if (running.kill()) await once(running, "exit");
    };
  };
  return { port, start };
}

/** Opens a stream, and lists its events in the page. */
async function listen(tab: Page, url: string, name: string): Promise<void> {
  await tab.route(`${url}.html`, (route) => route.fulfill({ contentType: "text/html", body: "<ol></ol>" }));
  await tab.goto(`${url}.html`);
  await tab.evaluate((target) => {
    const source = new EventSource(target);
    for (const type of ["open", "message", "error"]) {
      source.addEventListener(type, (event) => {
        const item = document.body.appendChild(document.createElement("p"));
        item.className = type;
        item.textContent = event instanceof MessageEvent ? event.data : "";
      });
    }
  }, `${url}?X-Gravitee-Client-Identifier=${name}`);
  await expect(tab.locator(".open")).toHaveCount(1);
}

test("two tabs each get all messages, also after an outage of the broker", async ({ context, system }) => {
  const { port, start } = await broker(system.folder);
  let stop = await start();
  try {
    const side = { enabled: true, topic: "scores" };
    const endpoint = {
      name: "broker",
      type: "mqtt5",
      inheritConfiguration: true,
      configuration: { serverHost: "127.0.0.1", serverPort: port },
    };
    const api = system.api("scores", {
      type: "message",
      listeners: [
        { type: "http", paths: [{ path: "/scores" }], entrypoints: [{ type: "sse" }, { type: "http-post" }] },
      ],
      endpointGroups: [
        {
          name: "default",
          type: "mqtt5",
          sharedConfiguration: { consumer: side, producer: side, reconnectAttempts: 0 },
          endpoints: [endpoint],
        },
      ],
    });
    await system.apply([api], "--deploy", "--wait");
    const publish = (body: string) =>
      expect.poll(async () => (await system.call("/scores", { method: "POST", body })).status).toBe(202);
    const tabs = [await context.newPage(), await context.newPage()];
    await Promise.all(
      tabs.map((tab, index) => listen(tab, `http://${system.endpoints.edges[0]?.http}/scores`, `tab-${index}`)),
    );
    await publish("before");
    for (const tab of tabs) await expect(tab.locator(".message")).toHaveText(["before"]);

    await stop();
    // A reconnect that finds no broker.
    for (const tab of tabs) await expect(tab.locator(".open").nth(1)).toBeAttached();
    stop = await start();
    await publish("after");
    for (const tab of tabs) await expect(tab.locator(".message").last()).toHaveText("after");
  } finally {
    await stop();
  }
});
