// Turns a ruleset that a module exports into the JSON of a YAML ruleset.

import { NATIVE, toJson } from "tidegate:spectral";

/** Returns the JSON, in which a custom function is its name and its position in `functions`. */
export function describe(ruleset) {
  const functions = [];
  const convert = (value, key) => {
    if (typeof value === "function") {
      if (value[NATIVE]) return value.name;
      throw new TypeError(
        `${key}: only the formats of @stoplight/spectral-formats are supported`,
      );
    }
    if (Array.isArray(value) || value instanceof Set)
      return [...value].map((item) => convert(item, key));
    if (!value || typeof value !== "object") return value;
    if (key === "then") return action(value);
    const members = Object.entries(value);
    return Object.fromEntries(
      members.map(([name, member]) => [name, convert(member, name)]),
    );
  };
  const action = ({ field, function: check, functionOptions }) => {
    if (typeof check !== "function" || check[NATIVE])
      return { field, function: convert(check), functionOptions };
    // The options may hold anything, so they stay here.
    const index = functions.length;
    functions.push((input, _, context) =>
      check(input, functionOptions ?? null, context),
    );
    return { field, function: { name: check.name || "function", index } };
  };
  if (typeof ruleset !== "object" || ruleset === null)
    throw new TypeError("its default export must be a ruleset");
  return { definition: toJson(convert(ruleset, "")), functions };
}
