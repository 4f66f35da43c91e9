/** The request that the debug page composes. */

export interface Composed {
  method: string;
  target: string;
  /** One `Name: value` a line. */
  headers: string;
  body: string;
}

/** Returns the fields, or the first line that is not one. */
export function parseHeaders(text: string): { name: string; value: string }[] | string {
  const lines = text.split("\n").filter((line) => line.trim());
  const fields = lines.map((line) => /^\s*([^\s:]+):(.*)$/.exec(line));
  const wrong = lines.find((_line, index) => !fields[index]);
  return wrong ?? fields.map((field) => ({ name: field?.[1] ?? "", value: field?.[2]?.trim() ?? "" }));
}
