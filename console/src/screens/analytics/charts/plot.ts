/** Draws a time series with uPlot. Pointer, keyboard and legend are those of `TimeChart`. */

import "uplot/dist/uPlot.min.css";
import uPlot from "uplot";
import { formatShort, type Unit } from "../metrics";
import type { Interval } from "../selection";
import { formatTick } from "../times";
import type { Bucket } from "./timeline";

export const HEIGHT = 200;
/** The distance of the plotted area from each side. */
export const INSET = { top: 10, right: 26, bottom: 26, left: 60 };

export interface Drawing {
  width: number;
  isDark: boolean;
  isStacked: boolean;
  unit: Unit;
  span: Interval;
  intervalMs: number;
  buckets: Bucket[];
  /** For a stack, `values` are the tops. */
  lines: { colour: string; values: (number | null)[] }[];
}

const STEPS: Partial<Record<Unit, number[]>> = {
  count: Array.from({ length: 15 }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power)).flat(),
  bytes: Array.from({ length: 53 }, (_, power) => 2 ** power),
};

/** Hatches the buckets for which no edge has reported. */
function drawGaps(plot: uPlot, { buckets }: Drawing): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.beginPath();
  for (const { from, to } of buckets.filter(({ isGap }) => isGap)) {
    const left = Math.round(plot.valToPos(from, "x", true));
    ctx.rect(left, bbox.top, Math.round(plot.valToPos(to, "x", true)) - left, bbox.height);
  }
  ctx.clip();
  ctx.beginPath();
  for (let x = bbox.left; x < bbox.left + bbox.width + bbox.height; x += 8 * uPlot.pxRatio) {
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x - bbox.height, bbox.top + bbox.height);
  }
  Object.assign(ctx, { strokeStyle: "#868e9648", lineWidth: uPlot.pxRatio }).stroke();
  ctx.restore();
}

function drawDeployments(plot: uPlot, { buckets, isDark }: Drawing): void {
  const [{ ctx, bbox }, size, colour] = [plot, 4 * uPlot.pxRatio, isDark ? "#dde1e6" : "#343a40"];
  ctx.save();
  Object.assign(ctx, { strokeStyle: `${colour}90`, fillStyle: colour, lineWidth: uPlot.pxRatio });
  ctx.setLineDash([size, size]);
  const times = buckets.flatMap(({ deployments }) => deployments.map(({ timeMs }) => Number(timeMs)));
  for (const x of new Set(times.map((time) => Math.round(plot.valToPos(time, "x", true)) + 0.5))) {
    ctx.stroke(new Path2D(`M${x} ${bbox.top}v${bbox.height}`));
    ctx.fill(new Path2D(`M${x} ${bbox.top}l${size} ${-2 * size}h${-2 * size}z`));
  }
  ctx.restore();
}

function seriesOf(
  { colour, values }: Drawing["lines"][number],
  index: number,
  { isStacked, unit }: Drawing,
): uPlot.Series {
  if (isStacked)
    return { fill: colour, width: 0, paths: uPlot.paths.bars?.({ size: [0.8, 96] }), points: { show: false } };
  // A value between two gaps has no line.
  const isolated = [...values.keys()].filter(
    (at) => values[at] !== null && (values[at - 1] ?? values[at + 1] ?? null) === null,
  );
  // Percentages often coincide at 0 or 100, where a solid line would hide the others.
  const dash = unit === "percent" && index > 0 ? [5, 5 * index].map((length) => length * uPlot.pxRatio) : undefined;
  return { stroke: colour, width: 1.75, dash, points: { show: false, filter: isolated, size: 6, fill: colour } };
}

export function draw(parent: HTMLElement, drawing: Drawing): uPlot {
  const { width, isDark, isStacked, unit, span, intervalMs, buckets } = drawing;
  // The tallest bar is drawn first, and the others over it.
  const lines = isStacked ? drawing.lines.toReversed() : drawing.lines;
  const axis: uPlot.Axis = {
    stroke: isDark ? "#9ba4b0" : "#59626c",
    font: `11px ${getComputedStyle(parent).fontFamily}`,
    ticks: { show: false },
    grid: { stroke: "#868e9628", width: 1 },
  };
  const top = (max: number | null) => (max ? Math.min(max * 1.1, unit === "percent" ? 100 : Infinity) : 1);
  const options: uPlot.Options = {
    width,
    height: HEIGHT,
    ms: 1,
    padding: [INSET.top, INSET.right, 0, 0],
    cursor: { show: false },
    legend: { show: false },
    scales: { x: { range: [span.from, span.to] }, y: { range: (_plot, _min, max) => [0, top(max)] } },
    axes: [
      {
        ...axis,
        size: INSET.bottom,
        space: 72,
        grid: { show: false },
        ticks: { stroke: "#868e9680", width: 1, size: 4 },
        values: (_plot, ticks, _axis, _space, step) => ticks.map((tick) => formatTick(tick, step)),
      },
      {
        ...axis,
        size: INSET.left,
        incrs: STEPS[unit],
        values: (_plot, ticks) => ticks.map((tick) => formatShort(unit, tick)),
      },
    ],
    series: [{}, ...lines.map((line, index) => seriesOf(line, index, drawing))],
    hooks: { drawAxes: [(plot) => drawGaps(plot, drawing)], draw: [(plot) => drawDeployments(plot, drawing)] },
  };
  const middles = buckets.map(({ from }) => from - (from % intervalMs) + intervalMs / 2);
  return new uPlot(options, [middles, ...lines.map(({ values }) => values)], parent);
}
