// Eight agents spend a budget through two edges, once for each seed. `docs/guides/llm-budgets.md` has the
// results. A seed fixes prompts and failures, but not the order of parallel calls.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { text } from "./agent-formats.mjs";
import { messages, newAgents, responses } from "./agents.mjs";
import { clients, retry } from "./llm-clients.mjs";

const { name, urls, key, server, budget, weights, seeds, ignoresAbort } =
  JSON.parse(process.argv[2]);
const GOAL = 0.85;
const PAUSE_MS = 300;
const ATTEMPTS_MAX = 300;
const STOPPED = new Error("the agent has stopped its stream");

const takeCalls = async () => (await fetch(`${server}/calls`)).json();
const isFailure = (error) => error === STOPPED || error.status >= 500;

/** The SDKs for one call. Each seed has its own budget. */
function sdks(seed, turn, { output }) {
  const defaultHeaders = { "x-seed": `${seed}`, "x-output": `${output}` };
  return clients(urls[turn % urls.length], key, { defaultHeaders });
}

function* prompts(seed, isLong) {
  let draws = 0;
  const between = (low, high) =>
    low +
    (hash("sha256", `${seed} ${draws++}`, "buffer").readUInt32BE() %
      (high - low));
  // Otherwise the budget would end before most conversations are compacted.
  let tokens = isLong ? between(60_000, 100_000) : between(2000, 20_000);
  for (;;) {
    yield {
      text: text(tokens),
      hasImage: between(0, 3) === 0,
      output: between(200, 3000),
    };
    tokens = between(4000, 24_000);
  }
}

async function read(call) {
  const { data, response } = await call.withResponse();
  const id = response.headers.get("x-stop");
  if (!id) return Array.fromAsync(data);
  for await (const _ of data) break;
  // The stream ends only after the client has left, so no edge learns its usage by chance.
  await setTimeout(PAUSE_MS);
  if (ignoresAbort) await fetch(`${server}/resume/${id}`);
  throw STOPPED;
}

/** Returns the provider's calls, when every edge has denied every agent since the last call ended. */
async function spend(seed) {
  const agents = [...newAgents(), ...newAgents()];
  const denials = agents.map(() => 0);
  async function run(agent, index) {
    const source = prompts(`${seed} ${index}`, index >= agents.length / 2);
    let prompt = source.next().value;
    for (let attempt = index; Math.min(...denials) < urls.length;) {
      if (denials[index] > 0) await setTimeout(PAUSE_MS);
      if (denials[index] >= urls.length) continue;
      assert.ok(attempt < ATTEMPTS_MAX, "the budget does not end");
      try {
        await agent(sdks(seed, attempt++, prompt), prompt, read);
        prompt = source.next().value;
        denials.fill(0);
      } catch (error) {
        if (error.status === 429) denials[index]++;
        else if (isFailure(error)) denials.fill(0);
        else throw error;
      }
    }
  }
  await Promise.all(agents.map(run));
  return takeCalls();
}

function billedShare(calls) {
  const sum = (field) => calls.reduce((sum, call) => sum + call[field], 0);
  return (sum("input") * weights[0] + sum("output") * weights[1]) / budget;
}

const percent = (share) => `${(100 * share).toFixed(1)} %`;
const shares = [];
// Outside a test, an agent's error also ends the agents that wait for it.
for (let seed = 1; seed <= seeds; seed++) {
  const calls = await spend(seed);
  const having = (field) => calls.filter((call) => call[field]).length;
  shares.push(billedShare(calls));
  console.log(
    `${name}, seed ${seed}: ${percent(shares.at(-1))} billed in ${calls.length} calls;`,
    `${having("isStopped")} stopped, ${having("isCompaction")} compacted,`,
    `failures ${calls.flatMap((call) => call.failure || [])},`,
    `largest prompt ${Math.max(...calls.map((call) => call.context))}`,
  );
  assert.ok(having("isStopped") && having("failure"), "the run is too short");
}
shares.sort((a, b) => a - b);
const median = shares[Math.floor((seeds - 1) / 2)];
console.log(
  `${name}: median ${percent(median)}, from ${percent(shares[0])} to ${percent(shares.at(-1))}`,
);

test("the provider bills no more than the budget", () => {
  assert.ok(shares.at(-1) <= 1);
});

if (ignoresAbort)
  test("the provider bills most of the budget", () => {
    assert.ok(median >= GOAL);
  });

// The reservations of a mixed workload have slack, which could hide one kind that is too small.
const LONG = { text: text(150_000), output: 8000 };

function ignoreExpected(error) {
  if (error.status !== 429 && !isFailure(error)) throw error;
}

async function assertWithinBudget() {
  const calls = await takeCalls();
  const share = billedShare(calls);
  assert.ok(
    calls.length > 2 && share <= 1,
    `${percent(share)} in ${calls.length} calls`,
  );
}

test("40 parallel turns of a stored conversation stay within a budget", async () => {
  const agent = responses(true, Infinity);
  await retry([500], () => agent(sdks(1001, 0, LONG), LONG, read));
  const turn = (_, index) =>
    agent(sdks(1001, index, LONG), { text: "Go on" }, read).catch(
      ignoreExpected,
    );
  await Promise.all(Array.from({ length: 40 }, turn));
  await assertWithinBudget();
});

test("compactions stay within a budget", async () => {
  for (let turn = 0; turn < 30; turn++)
    await messages()(sdks(1004, turn, { output: 200 }), LONG, read).catch(
      ignoreExpected,
    );
  await assertWithinBudget();
});
