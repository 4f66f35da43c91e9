/** Measures how fast the list of APIs responds with 10,000 of them, and prints a table. */

import { expect, test } from "./fixtures";

const APIS = 10_000;
const BATCH = 500;
const ROUNDS = 20;

test("the list with 10,000 APIs", async ({ page, system }) => {
  test.setTimeout(1_800_000);
  const id = (number: number) => `api-${String(number).padStart(5, "0")}`;
  for (let first = 0; first < APIS; first += BATCH)
    await system.apply(Array.from({ length: BATCH }, (_, index) => system.api(id(first + index))));
  const shown = (number: number) =>
    page.waitForFunction((name) => document.querySelector("tbody a")?.textContent === name, id(number));
  const actions: Record<string, (round: number) => Promise<unknown>> = {
    "Load the page, from the node": () => page.goto(system.url("apis")).then(() => shown(0)),
    "Go to the next page": (round) =>
      page
        .getByRole("button", { name: "next page" })
        .dispatchEvent("click")
        .then(() => shown((round + 1) * 25)),
    "Search, with the pause of 200 ms after typing": (round) =>
      page
        .getByRole("searchbox")
        .fill(id(round * 499))
        .then(() => shown(round * 499)),
  };
  await page.goto(system.url("apis"));
  await expect(page.getByText("1–25 of 10,002")).toBeVisible();
  console.log("| Action | Median ms | Slowest ms |\n| --- | --- | --- |");
  for (const [name, action] of Object.entries(actions)) {
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const start = performance.now();
      await action(round);
      times.push(Math.round(performance.now() - start));
    }
    times.sort((a, b) => a - b);
    console.log(`| ${name} | ${times[ROUNDS / 2]} | ${times.at(-1)} |`);
  }
});
