import { expect, test } from "vitest";
import { brandOf, contrast } from "./brand";

test("any colours give readable text, and a readable colour is kept", () => {
  for (const colour of ["", "#ffffff", "#000000", "#ffe600", "#777777", "#FF0000", "#00ff00"]) {
    const { primary, tint, header, onHeader } = brandOf(colour, colour);
    expect(contrast(primary, tint), colour).toBeGreaterThanOrEqual(4.5);
    expect(contrast(header, onHeader), colour).toBeGreaterThanOrEqual(4.5);
  }
  expect(brandOf("#5f3dc4").primary).toBe("#5f3dc4");
});
