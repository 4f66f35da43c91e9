import type { ReactNode } from "react";
import type { ApiContext } from "../context";

/** The buttons beside the name of an API. */
export function DeployActions(_context: ApiContext): ReactNode {
  return null;
}

/** Says that edges do not run the draft, and what to do next. */
export function DeployBanner(_context: ApiContext): ReactNode {
  return null;
}
