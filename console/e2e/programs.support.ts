/** Real servers and clients of other projects, on loopback. */

import { execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "@playwright/test";

const TIMEOUT_MS = 120_000;
/** Runs a program until its standard input ends, so that it does not outlive the tests. */
const STDIN_BOUND = 'exec 3<&0; (read -r _ <&3; kill -KILL $$) >/dev/null 2>&1 & exec "$@" 3<&- </dev/null';

/** Returns the output of a program. */
export async function run(program: string, words: string[], input = ""): Promise<string> {
  const running = promisify(execFile)(program, words, { timeout: TIMEOUT_MS });
  running.child.stdin?.on("error", () => {}).end(input);
  return (await running).stdout.trim();
}

function startServer(words: string[], cwd: string) {
  const child = spawn("sh", ["-c", STDIN_BOUND, "server", ...words], { cwd });
  let log = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (log += text));
  return { log: () => log, stop: () => child.kill("SIGKILL") };
}

/** Returns ports below the ranges of `tidegate dev` and of the kernel, so that they are still free when a server starts. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(10_000, 18_000);
    const probe = createServer().listen(port, "127.0.0.1");
    if (await once(probe, "listening").catch(() => false)) {
      await once(probe.close(), "close");
      ports.add(port);
    }
  }
  return [...ports];
}

const CONSUMER = `
import sys
from confluent_kafka import Consumer, TopicPartition
settings = dict(line.split("=", 1) for line in sys.stdin.read().split())
consumer = Consumer({**settings, "group.id": "portal", "enable.auto.commit": False})
consumer.assign([TopicPartition(sys.argv[1], 0, 0)])
print(consumer.poll(60).value().decode())
`;

/** Starts one broker of Apache Kafka with its files in `folder`. Its clients take the text of a properties file. */
export async function startKafka(folder: string) {
  const [tools, [port, controller]] = await Promise.all([run("sh", ["../tools/install.sh", "kafka"]), freePorts(2)]);
  const options = ["-Xmx400m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", `-Djava.io.tmpdir=${folder}`];
  const java = [...options, "-cp", `${tools}/jars/*`];
  const [settings, client] = [join(folder, "server.properties"), join(folder, "client.properties")];
  await writeFile(
    settings,
    `process.roles=broker,controller
node.id=1
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:${controller}
listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controller}
advertised.listeners=PLAINTEXT://127.0.0.1:${port}
log.dirs=${join(folder, "kafka")}
log.cleaner.dedupe.buffer.size=2000000
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
`,
  );
  await run("java", [...java, "kafka.tools.StorageTool", "format", "-t", "tidegate-portal-testsA", "-c", settings]);
  const broker = startServer(["java", ...java, "-Dlog4j2.level=INFO", "kafka.Kafka", settings], folder);
  await expect.poll(broker.log, { timeout: TIMEOUT_MS }).toContain("Kafka Server started");
  return {
    servers: `127.0.0.1:${port}`,
    stop: broker.stop,
    /** With Kafka's console producer. */
    async produce(server: string, properties: string, topic: string, value: string): Promise<void> {
      await writeFile(client, properties);
      const words = ["--bootstrap-server", server, "--command-config", client, "--topic", topic, "--sync"];
      await run("java", [...java, "org.apache.kafka.tools.ConsoleProducer", ...words], `${value}\n`);
    },
    /** Returns the first record of a topic, with librdkafka. */
    consume: (properties: string, topic: string) =>
      run(`${tools}/python/bin/python`, ["-c", CONSUMER, topic], properties),
  };
}

/** Starts an OpenID provider that knows `user`, and returns a file of node settings for it. `server.mjs` explains `more`. */
export async function startProvider(folder: string, user: string, ...more: string[]) {
  const [tools, [port]] = await Promise.all([run("sh", ["../tools/install.sh", "oidc-provider"]), freePorts(1)]);
  const [issuer, secret, settings] = [`http://127.0.0.1:${port}`, join(folder, "secret"), join(folder, "node.toml")];
  await writeFile(join(folder, `${user}.json`), JSON.stringify({ sub: user, preferred_username: user }));
  await writeFile(secret, "portal-secret");
  const client = `issuer = "${issuer}"\nclient-id = "portal"\nclient-secret-file = "${secret}"`;
  await writeFile(settings, `[oidc]\n${client}\nallow = [{ claim = "sub", value = "*" }]\n`);
  const words = [`${tools}/node`, `${tools}/server.mjs`, "127.0.0.1", `${port}`, "portal", "portal-secret"];
  const { stop } = startServer([...words, ...more], folder);
  await expect(async () => expect((await fetch(`${issuer}/jwks`)).ok).toBe(true)).toPass({ timeout: TIMEOUT_MS });
  return { issuer, settings, stop };
}

/** Starts a mail server, and returns a file of node settings for it. */
export async function startMail(folder: string) {
  const [tools, [smtp, http]] = await Promise.all([run("sh", ["../tools/install.sh", "mailpit"]), freePorts(2)]);
  const [api, settings] = [`http://127.0.0.1:${http}/api/v1`, join(folder, "node.toml")];
  await writeFile(settings, `smtp-url = "smtp://127.0.0.1:${smtp}?tls=none"\nsmtp-from = "portal@example.org"\n`);
  const options = ["--database", "mail.db", "--disable-version-check", "--smtp-disable-rdns"];
  const { stop } = startServer(
    [`${tools}/bin/mailpit`, "--smtp", `127.0.0.1:${smtp}`, "--listen", `127.0.0.1:${http}`, ...options],
    folder,
  );
  await expect(async () => expect((await fetch(`${api}/messages`)).ok).toBe(true)).toPass({ timeout: TIMEOUT_MS });
  return {
    settings,
    stop,
    /** Waits until the newest e-mail has a link that matches, and returns the link. */
    async link(pattern: RegExp): Promise<string> {
      const find = async () => {
        const response = await fetch(`${api}/message/latest`);
        const text: string = response.ok ? (await response.json()).Text : "";
        return text.match(/http\S+/g)?.find((url) => pattern.test(url)) ?? "";
      };
      await expect.poll(find).toMatch(pattern);
      return find();
    },
  };
}
