/** Converts between times and the values of `datetime-local` inputs, which are local and have no seconds. */

/** 0 is no time. */
export function toInput(ms: bigint): string {
  const date = new Date(Number(ms));
  if (ms === 0n || Number.isNaN(date.getTime())) return "";
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Returns the time of an input; 0 if it is empty, and nothing if it still shows `before`, whose seconds then stay. */
export function fromInput(value: FormDataEntryValue | null, before = 0n): bigint | undefined {
  const text = String(value ?? "");
  return text === toInput(before) ? undefined : BigInt(Math.max(new Date(text).getTime() || 0, 0));
}
