import type { ReactNode } from "react";
import { Screen } from "../shell/Screen";
import { Documentation } from "./Documentation";

export function Component(): ReactNode {
  return (
    <Screen title="Guides">
      <Documentation />
    </Screen>
  );
}
