import type { ReactNode } from "react";
import { useApi } from "@/screens/api/context";
import { FlowStudio } from "./FlowStudio";

export function Component(): ReactNode {
  return <FlowStudio apiType={useApi().api.type} />;
}
