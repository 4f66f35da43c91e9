import type { QueryAnalyticsResponse } from "@admin/analytics_pb";
import { Anchor, Group, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { Link, useNavigate } from "react-router";
import { type Grouping, useGroups } from "../groups";
import { formatValue, isSum, type Metric } from "../metrics";
import { logsUrl, type View } from "../view";
import classes from "./charts.module.css";

const [OUTER, INNER] = [79, 48];
const OTHER = { key: "", name: "Other", colour: "#adb5bd", to: undefined };

/** Returns the outline of a part of the ring, between two fractions of a turn. */
function arc(from: number, share: number): string {
  // An arc that ends where it starts is not drawn.
  const to = from + Math.min(share, 0.99999);
  const point = (radius: number, turn: number) =>
    `${radius * Math.sin(2 * Math.PI * turn)} ${-radius * Math.cos(2 * Math.PI * turn)}`;
  const isLarge = Number(share > 0.5);
  return `M${point(OUTER, from)}A${OUTER} ${OUTER} 0 ${isLarge} 1 ${point(OUTER, to)}L${point(INNER, to)}A${INNER} ${INNER} 0 ${isLarge} 0 ${point(INNER, from)}z`;
}

interface Props {
  view: View;
  data: QueryAnalyticsResponse;
  grouping: Grouping;
  metric: Metric;
  empty: ReactNode;
}

/** The shares of groups. The legend has the same links as the slices, for the keyboard. */
export function PieChart({ view, data, grouping, metric, empty }: Props): ReactNode {
  const navigate = useNavigate();
  const groups = useGroups(view, grouping, data.groups)
    .map(({ key, name, colour, total, parameters }) => ({
      ...{ key, name, colour },
      value: (total && metric.of(total)) ?? 0,
      to: logsUrl(view, { ...metric.logs, ...parameters }),
    }))
    .sort((a, b) => b.value - a.value);
  const listed = groups.reduce((sum, { value }) => sum + value, 0);
  const total = Math.max(listed, (isSum(metric) && data.total && metric.of(data.total)) || 0);
  const slices = [...groups, { ...OTHER, value: total - listed }].filter(({ value }) => value > 0);
  if (slices.length === 0) return empty;
  const before = (index: number) => slices.slice(0, index).reduce((sum, { value }) => sum + value, 0);
  return (
    <Group justify="center" gap="lg" flex={1}>
      <svg viewBox="-80 -80 160 160" width={160} height={160} aria-hidden="true">
        {slices.map(({ key, name, colour, value, to }, index) => (
          // biome-ignore lint/a11y/noStaticElementInteractions: the legend has the same link.
          <path
            key={key}
            d={arc(before(index) / total, value / total)}
            fill={colour}
            className={classes.slice}
            data-linked={to !== undefined}
            onClick={() => to && navigate(to)}
          >
            <title>{`${name}: ${formatValue(metric.unit, value)}`}</title>
          </path>
        ))}
      </svg>
      <Stack
        component="ul"
        aria-label={`${metric.label} by ${grouping.label}`}
        gap={4}
        flex="1 1 200px"
        maw={360}
        m={0}
        p={0}
      >
        {slices.map(({ key, name, colour, value, to }) => (
          <li key={key} className={classes.row} style={{ overflowWrap: "anywhere" }}>
            <span className={classes.swatch} style={{ background: colour }} />
            {to ? (
              <Anchor component={Link} to={to} size="sm" fw={500}>
                {name}
              </Anchor>
            ) : (
              name
            )}
            <span className={classes.value}>{formatValue(metric.unit, value)}</span>
            {isSum(metric) && (
              <Text component="span" size="xs" c="dimmed" ta="right" w={56} flex="none">
                {formatValue("percent", (100 * value) / total)}
              </Text>
            )}
          </li>
        ))}
      </Stack>
    </Group>
  );
}
