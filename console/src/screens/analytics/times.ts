/** Writes times in the browser's zone and language. */

import type { Interval } from "./selection";

const format = (options: Intl.DateTimeFormatOptions) => new Intl.DateTimeFormat(undefined, options);

const DAY = { day: "numeric", month: "short" } as const;
const MINUTE = { hour: "2-digit", minute: "2-digit" } as const;
const SECOND = { ...MINUTE, second: "2-digit" } as const;

export const TIMES = {
  day: format(DAY),
  minute: format(MINUTE),
  second: format(SECOND),
  dayAndMinute: format({ ...DAY, ...MINUTE }),
  dayAndSecond: format({ ...DAY, ...SECOND }),
  exact: format({ ...DAY, ...SECOND, fractionalSecondDigits: 3 }),
};

export function formatInterval({ from, to }: Interval): string {
  const hasSeconds = from % 60_000 !== 0 || to % 60_000 !== 0;
  return (hasSeconds ? TIMES.dayAndSecond : TIMES.dayAndMinute).formatRange(from, to);
}

/** Writes a tick of an axis whose ticks are `step` ms apart. */
export function formatTick(ms: number, step: number): string {
  if (step < 60_000) return TIMES.second.format(ms);
  const date = new Date(ms);
  return (step >= 86_400_000 || date.getHours() + date.getMinutes() === 0 ? TIMES.day : TIMES.minute).format(ms);
}

/** Returns the value of a `datetime-local` input with seconds. */
export function toLocalInput(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

/** Writes the length of a bucket exactly. */
export function formatStep(ms: number): string {
  const units = [
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["min", 60_000],
  ] as const;
  const [unit, size] = units.find(([, size]) => ms % size === 0) ?? ["s", 1000];
  return `${ms / size} ${unit}`;
}
