/** The API key that the visitor has just created. Only this tab's memory has it. */

import type { CreateSubscriptionResponse } from "@admin/subscription_pb";
import { useEffect } from "react";
import { createStore } from "@/client/store";

const newKey = createStore<{ api?: string; subscription?: string; key?: string; isShown?: boolean }>({});

export function keepKey({ apiKey, subscription }: CreateSubscriptionResponse): void {
  if (apiKey) newKey.set({ api: subscription?.apiId, subscription: subscription?.id, key: apiKey, isShown: true });
}

export function hideKey(): void {
  newKey.set({ ...newKey.get(), isShown: false });
}

/** Returns the new key of a subscription, until it is hidden or the screen is left. */
export function useNewKey(id: string): string | undefined {
  const { subscription, key, isShown } = newKey.use();
  useEffect(() => hideKey, []);
  return isShown && subscription === id ? key : undefined;
}

/** Returns the new key for trying an API; empty if there is none. */
export function lastKeyOf(api: string | undefined): string {
  return (newKey.get().api === api && newKey.get().key) || "";
}
