import { defineConfig } from "@playwright/test";

export default defineConfig({
  testDir: "e2e",
  outputDir: process.env.TEST_OUTPUT_DIR ?? "test-results",
  // Each worker has one system for all its tests, which name their own resources.
  workers: 1,
  timeout: 180_000,
  expect: { timeout: 30_000 },
  reporter: [["list"], ["junit", { outputFile: "../target/report/browser/junit.xml" }]],
  use: {
    // The whole browser would open a window, with processes of its own, for each test.
    launchOptions: { executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell" },
    viewport: { width: 1440, height: 900 },
    actionTimeout: 30_000,
    locale: "en-GB",
    timezoneId: "UTC",
    contextOptions: { reducedMotion: "reduce" },
  },
  projects: [
    { name: "tests", testMatch: "*.spec.ts", grep: /@smoke/ },
    { name: "peers", testMatch: "*.spec.ts", grepInvert: /@smoke/ },
    { name: "screenshots", testMatch: "*.shots.ts" },
    { name: "benchmarks", testMatch: "*.bench.ts" },
  ],
});
