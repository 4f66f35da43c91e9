import type { ReactNode } from "react";
import { useApi } from "@/screens/api/context";
import { Members } from "./Members";

export function Component(): ReactNode {
  return <Members target={{ api: useApi().api.id }} description="The users and groups that have roles in this API." />;
}
