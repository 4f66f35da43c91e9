import { expect, test } from "vitest";
import { withAction } from "./permissions";

test("a change keeps the other actions, however they are spelt", () => {
  const before = { plan: ["u", "R"], MEMBER: "r" };
  expect(withAction(before, "PLAN", "C", true)).toEqual({ PLAN: "CRU", MEMBER: "r" });
  expect(withAction(before, "MEMBER", "R", false)).toEqual({ plan: ["u", "R"] });
  expect(withAction(undefined, "PLAN", "D", true)).toEqual({ PLAN: "D" });
});
