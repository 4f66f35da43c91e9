import type { Api } from "@portal/catalogue_pb";
import { createContext, use } from "react";

export const ApiContext = createContext<Api | undefined>(undefined);

/** Returns the API of the screen. */
export function useApi(): Api {
  const api = use(ApiContext);
  if (!api) throw new Error("The screen is not below an API");
  return api;
}
