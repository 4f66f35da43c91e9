import type { DeploymentMarker, QueryAnalyticsResponse } from "@admin/analytics_pb";
import { Paper, Text, UnstyledButton, useComputedColorScheme } from "@mantine/core";
import { useElementSize, useMergedRef, useSet } from "@mantine/hooks";
import {
  type KeyboardEvent,
  type PointerEvent,
  type ReactNode,
  useEffect,
  useEffectEvent,
  useRef,
  useState,
} from "react";
import { useNavigate } from "react-router";
import type uPlot from "uplot";
import { formatValue, type Unit } from "../metrics";
import { rangeParameters } from "../selection";
import { formatInterval, formatStep } from "../times";
import { logsUrl, type View } from "../view";
import classes from "./charts.module.css";
import { type Drawing, draw, HEIGHT, INSET } from "./plot";
import { type Bucket, bucketsOf, type Line, stack, valuesOf } from "./timeline";

/** How near the pointer must be to a line to mean it, in pixels. */
const REACH = 12;
/** A shorter drag is a click. */
const DRAG_MIN = 6;
/** A percentile can exceed the latency that it stands for by the error of the histogram. */
const PERCENTILE_FLOOR = 0.96;

interface Props {
  label: string;
  view: View;
  /** Gives the buckets, gaps and deployments. */
  data: QueryAnalyticsResponse;
  unit: Unit;
  lines: Line[];
  isStacked?: boolean;
}

interface Shown extends Line {
  values: (number | null)[];
}

/** A bucket, and perhaps one line in it. */
interface Cursor {
  index: number;
  line?: number;
}

const deploymentText = ({ apiName, apiId, number, label }: DeploymentMarker) =>
  `Deployment ${number} of ${apiName || apiId}${label && `: ${label}`}`;

const clamp = (value: number, max: number) => Math.max(0, Math.min(max, value));

/** Values over time. A click or Enter opens the logs of a bucket, and a drag narrows the range. */
export function TimeChart({ label, view, data, unit, lines, isStacked = false }: Props): ReactNode {
  const [navigate, hidden, intervalMs] = [useNavigate(), useSet<string>(), Number(data.intervalMs)];
  const [cursor, setCursor] = useState<Cursor>();
  const [drag, setDrag] = useState<{ index: number; x: number }>();
  const buckets = bucketsOf(data);
  const shown: Shown[] = lines
    .filter((line) => !hidden.has(line.label))
    .map((line) => ({ ...line, values: valuesOf(line, buckets, intervalMs) }));
  const heights = isStacked ? stack(shown.map(({ values }) => values)) : shown.map(({ values }) => values);
  const start = Number(data.fromMs - (data.fromMs % (data.intervalMs || 1n)));
  const span = { from: start, to: start + Math.max(1, buckets.length) * intervalMs };
  const { ref, plot } = usePlot({
    ...{ isStacked, unit, span, intervalMs, buckets },
    lines: shown.map(({ colour }, index) => ({ colour, values: heights[index] ?? [] })),
  });
  const bucket = cursor && buckets[cursor.index];

  const open = ({ index, line }: Cursor) => {
    const [interval, chosen] = [buckets[index], shown[line ?? -1]];
    const value = chosen?.values[index];
    const minLatency =
      unit === "ms" && value && !view.health ? String(Math.floor(value * PERCENTILE_FLOOR * 100) / 100) : "";
    const narrowed = { ...(chosen ?? shown[0])?.metric.logs, ...chosen?.parameters, minLatency };
    const url = interval && logsUrl(view, { ...rangeParameters(interval), ...narrowed });
    if (url) void navigate(url);
  };
  const locate = (event: PointerEvent<HTMLElement>): Cursor => {
    const { left, top, width } = event.currentTarget.getBoundingClientRect();
    const index = clamp(Math.floor(((event.clientX - left) / width) * buckets.length), buckets.length - 1);
    // How far the pointer is below each line.
    const depths = heights.map(
      (values) => event.clientY - top - (plot.current?.valToPos(values[index] ?? NaN, "y") ?? NaN),
    );
    const nearest = Math.min(REACH, ...depths.map(Math.abs).filter((depth) => depth >= 0));
    const line = depths.findIndex((depth) => (isStacked ? depth >= 0 : Math.abs(depth) === nearest));
    return { index, line: line < 0 ? undefined : line };
  };
  const release = (event: PointerEvent<HTMLElement>) => {
    if (!drag) return;
    setDrag(undefined);
    const end = locate(event);
    if (Math.abs(event.clientX - drag.x) < DRAG_MIN) return open(end);
    const [first, last] = [buckets[Math.min(drag.index, end.index)], buckets[Math.max(drag.index, end.index)]];
    if (first && last) view.update(rangeParameters({ from: first.from, to: last.to }));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const { index, line = -1 } = cursor ?? { index: buckets.length - 1 };
    const steps: Record<string, number> = {
      ArrowLeft: -1,
      ArrowRight: 1,
      PageUp: -10,
      PageDown: 10,
      Home: -Infinity,
      End: Infinity,
    };
    const [step, turn] = [steps[event.key], { ArrowDown: 1, ArrowUp: shown.length }[event.key]];
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (step) setCursor({ ...cursor, index: clamp(index + step, buckets.length - 1) });
    else if (turn) {
      const next = ((line + 1 + turn) % (shown.length + 1)) - 1;
      setCursor({ index, line: next < 0 ? undefined : next });
    } else if (event.key === "Enter") open(cursor ?? { index });
    else if (event.key === "Escape") setCursor(undefined);
    else return;
    event.preventDefault();
  };

  const percent = (index: number) => `${(100 * index) / buckets.length}%`;
  const [first, last] = [drag?.index ?? cursor?.index ?? 0, cursor?.index ?? 0].sort((a, b) => a - b) as [
    number,
    number,
  ];
  const isLeft = cursor !== undefined && cursor.index < buckets.length / 2;
  const current = cursor ?? { index: buckets.length - 1 };
  return (
    <div>
      <div ref={ref} className={classes.chart} style={{ height: HEIGHT }}>
        <div className={classes.canvas} />
        <div
          role="slider"
          tabIndex={0}
          aria-label={`${label} over time${view.logs ? ". Enter opens the logs" : ""}`}
          aria-valuemin={1}
          aria-valuemax={buckets.length}
          aria-valuenow={current.index + 1}
          aria-valuetext={describe(buckets[current.index], current, shown, unit)}
          className={classes.area}
          data-linked={view.logs !== undefined}
          style={INSET}
          onKeyDown={onKeyDown}
          onFocus={() => setCursor(current)}
          onBlur={() => setCursor(undefined)}
          onPointerMove={(event) => setCursor(locate(event))}
          onPointerLeave={() => setCursor(undefined)}
          onPointerDown={(event) => {
            if (event.button !== 0) return;
            event.currentTarget.setPointerCapture(event.pointerId);
            setDrag({ index: locate(event).index, x: event.clientX });
          }}
          onPointerUp={release}
          onPointerCancel={() => setDrag(undefined)}
        >
          {cursor && bucket && (
            <>
              <div className={classes.band} style={{ left: percent(first), width: percent(last - first + 1) }} />
              <Paper
                withBorder
                shadow="md"
                p={8}
                mx={8}
                className={classes.tooltip}
                style={isLeft ? { left: percent(cursor.index + 1) } : { right: percent(buckets.length - cursor.index) }}
              >
                <Values bucket={bucket} cursor={cursor} shown={shown} unit={unit} />
                <Text fz="inherit" c="dimmed" mt={4}>
                  {view.logs ? "Click or Enter for the logs. " : ""}Drag to zoom.
                </Text>
              </Paper>
            </>
          )}
        </div>
      </div>
      <Legend lines={lines} hidden={hidden} buckets={buckets} intervalMs={intervalMs} />
    </div>
  );
}

/** Draws into the first child of `ref`, and again when the picture changes. */
function usePlot(content: Omit<Drawing, "width" | "isDark">) {
  const [{ ref, width }, plot] = [useElementSize<HTMLDivElement>(), useRef<uPlot>(undefined)];
  const drawing = { ...content, width: Math.floor(width), isDark: useComputedColorScheme() === "dark" };
  const picture = JSON.stringify(drawing, (_, value) => (typeof value === "bigint" ? Number(value) : value));
  const parent = useRef<HTMLDivElement>(null);
  const create = useEffectEvent(() => {
    const canvas = parent.current?.firstElementChild;
    return canvas instanceof HTMLElement && drawing.width > 0 ? draw(canvas, drawing) : undefined;
  });
  // biome-ignore lint/correctness/useExhaustiveDependencies: `picture` stands for everything that `create` reads.
  useEffect(() => {
    const created = create();
    plot.current = created;
    return () => created?.destroy();
  }, [picture]);
  return { ref: useMergedRef(ref, parent), plot };
}

function describe(bucket: Bucket | undefined, { index, line }: Cursor, shown: Shown[], unit: Unit): string {
  if (!bucket) return "No data";
  const values = shown
    .filter((_, position) => (line ?? position) === position)
    .map(({ label, values }) => `${label}: ${formatValue(unit, values[index] ?? undefined)}`);
  return [
    formatInterval(bucket),
    ...(bucket.isGap ? ["No data"] : values),
    ...bucket.deployments.map(deploymentText),
  ].join(", ");
}

const DEPLOYMENTS_MAX = 4;

function Values({
  bucket,
  cursor,
  shown,
  unit,
}: {
  bucket: Bucket;
  cursor: Cursor;
  shown: Shown[];
  unit: Unit;
}): ReactNode {
  const { isGap, deployments } = bucket;
  return (
    <>
      <Text fz="inherit" fw={600} mb={2}>
        {formatInterval(bucket)}
      </Text>
      {isGap
        ? "No data: no edge has reported."
        : shown.map(({ label, colour, values }, line) => (
            <div key={label} className={classes.row} data-active={line === cursor.line}>
              <span className={classes.swatch} style={{ background: colour }} />
              {label}
              <span className={classes.value}>{formatValue(unit, values[cursor.index] ?? undefined)}</span>
            </div>
          ))}
      {deployments.slice(0, DEPLOYMENTS_MAX).map((deployment) => (
        <div key={`${deployment.apiId} ${deployment.number}`} className={classes.row}>
          <span className={`${classes.swatch} ${classes.marker}`} />
          {deploymentText(deployment)}
        </div>
      ))}
      {deployments.length > DEPLOYMENTS_MAX && <div>and {deployments.length - DEPLOYMENTS_MAX} more</div>}
    </>
  );
}

interface LegendProps {
  lines: Line[];
  hidden: Set<string>;
  buckets: Bucket[];
  intervalMs: number;
}

function Legend({ lines, hidden, buckets, intervalMs }: LegendProps): ReactNode {
  const symbol = (name: string | undefined, text: string) => (
    <span className={classes.row}>
      <span className={`${classes.swatch} ${name}`} />
      {text}
    </span>
  );
  return (
    <div className={classes.legend}>
      {lines.map(({ label, colour }) => (
        <UnstyledButton
          key={label}
          className={classes.row}
          aria-pressed={!hidden.has(label)}
          onClick={() => (hidden.has(label) ? hidden.delete(label) : hidden.add(label))}
        >
          <span className={classes.swatch} style={{ background: colour }} />
          {label}
        </UnstyledButton>
      ))}
      {buckets.some(({ deployments }) => deployments.length > 0) && symbol(classes.marker, "Deployment")}
      {buckets.some(({ isGap }) => isGap) && symbol(classes.gap, "No data")}
      <Text component="span" className={classes.row} c="dimmed" ml="auto">
        per {formatStep(intervalMs)}
      </Text>
    </div>
  );
}
