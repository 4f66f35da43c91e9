/** Derives a readable theme from the operator's two colours. */

import {
  type CSSVariablesResolver,
  type MantineColorsTuple,
  type MantineThemeOverride,
  mergeThemeOverrides,
} from "@mantine/core";
import { cssVariables, theme } from "@/shell/theme";

const [BLACK, WHITE] = ["#000000", "#ffffff"];
/** What WCAG AA requires of text. */
const CONTRAST_MIN = 4.5;

const channels = (colour: string) => [1, 3, 5].map((start) => Number.parseInt(colour.slice(start, start + 2), 16));

/** Returns `colour` with a share of `other`. */
function mix(colour: string, other: string, share: number): string {
  const others = channels(other);
  const mixed = channels(colour).map((value, index) => Math.round(value + ((others[index] ?? 0) - value) * share));
  return `#${mixed.map((value) => value.toString(16).padStart(2, "0")).join("")}`;
}

function luminance(colour: string): number {
  const linear = (value: number) => (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4);
  const [red = 0, green = 0, blue = 0] = channels(colour).map((value) => linear(value / 255));
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

export function contrast(a: string, b: string): number {
  const ratio = (luminance(a) + 0.05) / (luminance(b) + 0.05);
  return Math.max(ratio, 1 / ratio);
}

export interface Brand {
  primary: string;
  /** The darkest background of text in `primary`. */
  tint: string;
  header: string;
  onHeader: string;
}

/** The colours are `#rrggbb` or empty. The primary one is darkened until it is readable. */
export function brandOf(primaryColor = "", headerColor = ""): Brand {
  const header = headerColor || "#102a43";
  let primary = primaryColor || "#0b7285";
  const tint = () => mix(primary, WHITE, 0.91);
  while (contrast(primary, tint()) < CONTRAST_MIN) primary = mix(primary, BLACK, 0.04);
  return { primary, tint: tint(), header, onHeader: contrast(header, WHITE) >= CONTRAST_MIN ? WHITE : BLACK };
}

export function themeOf({ primary, tint, header, onHeader }: Brand): {
  theme: MantineThemeOverride;
  cssVariablesResolver: CSSVariablesResolver;
} {
  const shades = Array.from({ length: 10 }, (_, shade) => mix(primary, WHITE, (9 - shade) / 10));
  const variables = {
    "--brand-header": header,
    "--brand-on-header": onHeader,
    "--mantine-color-brand-filled-hover": mix(primary, BLACK, 0.15),
    "--mantine-color-brand-light": tint,
    "--mantine-color-brand-light-hover": tint,
    "--mantine-color-brand-light-color": primary,
  };
  return {
    theme: mergeThemeOverrides(theme, {
      primaryColor: "brand",
      colors: { brand: shades as unknown as MantineColorsTuple },
      headings: { sizes: { h1: { fontSize: "1.75rem" }, h2: { fontSize: "1.125rem" }, h3: { fontSize: "1rem" } } },
    }),
    cssVariablesResolver: (full) => {
      const base = cssVariables(full);
      return { ...base, light: { ...base.light, ...variables } };
    },
  };
}
