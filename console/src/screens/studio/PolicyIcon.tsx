import { ThemeIcon } from "@mantine/core";
import type { ReactNode } from "react";
import { categoryOf } from "./policies";

export function PolicyIcon({ category = "" }: { category?: string }): ReactNode {
  const [, Icon] = categoryOf(category);
  return (
    <ThemeIcon variant="light" size={26} aria-hidden>
      <Icon size={16} />
    </ThemeIcon>
  );
}
