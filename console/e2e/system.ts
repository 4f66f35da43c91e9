/** A `tidegate dev` system for tests. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect } from "@playwright/test";

const PROGRAM = resolve(process.env.TIDEGATE_BIN ?? "../target/debug/tidegate");
export const PASSWORD = "correct horse battery";

interface Endpoints {
  control: { console: string; portal: string }[];
  edges: { http: string }[];
  upstream: string;
  console_login: string;
}

export class System {
  private process?: ChildProcess;
  endpoints!: Endpoints;

  private constructor(
    readonly folder: string,
    private readonly options: string[],
  ) {}

  static async start(...options: string[]): Promise<System> {
    const system = new System(await mkdtemp(join(tmpdir(), "tidegate-console-")), options);
    await system.resume();
    return system;
  }

  /** Starts the processes. After `halt` they have the same data and ports. */
  async resume(): Promise<void> {
    const options = ["--parent-bound", "--free-ports", "--data-dir", this.folder, ...this.options];
    this.process = spawn(PROGRAM, ["dev", ...options], { stdio: "ignore" });
    await expect(async () => {
      this.endpoints = JSON.parse(await readFile(join(this.folder, "endpoints.json"), "utf8"));
    }).toPass({ timeout: 120_000, intervals: [200] });
  }

  /** Ends the processes. */
  async halt(): Promise<void> {
    if (this.process?.kill()) await once(this.process, "exit");
  }

  async stop(): Promise<void> {
    await this.halt();
    await rm(this.folder, { recursive: true, force: true });
  }

  /** Returns the URL of a page in the environment `DEFAULT`. */
  url(path = ""): string {
    return `${this.endpoints.control[0]?.console}DEFAULT/${path}`;
  }

  /** Runs a command as the administrator, and returns its output. A string is split at spaces. */
  async run(command: string | string[], input = ""): Promise<string> {
    const words = typeof command === "string" ? command.split(" ") : command;
    const running = promisify(execFile)(
      PROGRAM,
      ["--endpoints", join(this.folder, "endpoints.json"), "--yes", ...words],
      { maxBuffer: 64 << 20 },
    );
    running.child.stdin?.on("error", () => {}).end(input);
    return (await running).stdout;
  }

  async json(command: string) {
    return JSON.parse(await this.run(`${command} -o json`));
  }

  /** Applies documents, which are objects or text. */
  async apply(documents: (object | string)[], ...options: string[]): Promise<void> {
    const file = join(this.folder, `${crypto.randomUUID()}.yaml`);
    await writeFile(
      file,
      documents.map((one) => (typeof one === "string" ? one : JSON.stringify(one))).join("\n---\n"),
    );
    await this.run(["apply", "-f", file, ...options]);
  }

  /** Returns the manifest of a keyless API at `/<id>` that echoes requests. */
  api(id: string, spec: object = {}): object {
    const endpoint = {
      name: "echo",
      type: "http-proxy",
      configuration: { target: `http://${this.endpoints.upstream}` },
    };
    return {
      apiVersion: "tidegate/v1",
      kind: "Api",
      metadata: { id, name: id },
      spec: {
        type: "proxy",
        apiVersion: "1.0",
        listeners: [{ type: "http", paths: [{ path: `/${id}` }], entrypoints: [{ type: "http-proxy" }] }],
        endpointGroups: [{ name: "default", type: "http-proxy", endpoints: [endpoint] }],
        plans: [{ name: "Free", security: { type: "key-less" }, status: "published" }],
        ...spec,
      },
    };
  }

  /** Creates a user with `PASSWORD`, and runs `member add` with each of `memberships`. */
  async user(name: string, ...memberships: string[]): Promise<void> {
    await this.run(`user create ${name} --password-stdin`, PASSWORD);
    for (const membership of memberships) await this.run(`member add ${name} ${membership}`);
  }

  /** Sends a request to the first edge. */
  call(path: string, init?: RequestInit): Promise<Response> {
    return fetch(`http://${this.endpoints.edges[0]?.http}${path}`, { ...init, signal: AbortSignal.timeout(30_000) });
  }
}
