import type { ReactNode } from "react";
import { Documentation } from "../pages/Documentation";
import { useApi } from "./context";

export function Component(): ReactNode {
  return <Documentation api={useApi()} />;
}
