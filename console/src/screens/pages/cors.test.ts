import { expect, test } from "vitest";
import { allowsOrigin, withOrigin } from "./cors";

const PORTAL = "https://portal.example.org";

test("allowing the portal keeps the other origins only while CORS is on", () => {
  const cors = { allowOrigin: ["https://shop.example.org"] };
  expect(withOrigin({ ...cors, enabled: true }, PORTAL, []).allowOrigin).toEqual([...cors.allowOrigin, PORTAL]);
  expect(withOrigin({ ...cors, enabled: false }, PORTAL, []).allowOrigin).toEqual([PORTAL]);
});

test.each([
  ["*", true],
  [PORTAL, true],
  ["https://.*\\.example\\.org", true],
  ["https://portal", false],
  ["(", false],
])("the origin %s allows the portal: %s", (origin, allows) => {
  expect(allowsOrigin({ enabled: true, allowOrigin: [origin] }, PORTAL)).toBe(allows);
});
