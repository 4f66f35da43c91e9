/** The `permissions` of a role. A manifest may spell names in any case, and letters as a list. */

import { isObject, type Json, type JsonObject } from "@/editor/json";

export const ACTIONS = { C: "Create", R: "Read", U: "Update", D: "Delete" };

const entries = (permissions: Json | undefined) => Object.entries(isObject(permissions) ? permissions : {});

export function allows(permissions: Json | undefined, name: string, letter: string): boolean {
  return entries(permissions).some(
    ([key, letters]) => key.toUpperCase() === name && String(letters).toUpperCase().includes(letter),
  );
}

/** Returns a copy in which one action is allowed or not. */
export function withAction(
  permissions: Json | undefined,
  name: string,
  changed: string,
  isAllowed: boolean,
): JsonObject {
  const letters = Object.keys(ACTIONS).filter((letter) =>
    letter === changed ? isAllowed : allows(permissions, name, letter),
  );
  const others = entries(permissions).filter(([key]) => key.toUpperCase() !== name);
  return Object.fromEntries(letters.length > 0 ? [...others, [name, letters.join("")]] : others);
}
