import { expect, test } from "vitest";
import { fromInput, toInput } from "./dates";

const TIME = BigInt(new Date(2027, 0, 31, 12, 30, 45).getTime());

test("an input shows local time", () => {
  expect(toInput(TIME)).toBe("2027-01-31T12:30");
  expect(toInput(0n)).toBe("");
});

test("an unchanged input keeps the time, and an emptied one clears it", () => {
  expect(fromInput("2027-01-31T12:30", TIME)).toBeUndefined();
  expect(fromInput("2027-01-31T12:31", TIME)).toBe(TIME + 15_000n);
  expect(fromInput("", TIME)).toBe(0n);
  expect(fromInput(null)).toBeUndefined();
});
