import { useEffect } from "react";
import { errorMessage } from "@/client/errors";
import { SERVER } from "@/client/server";
import { loginMethods } from "@/client/session";

const POLL_MS = 1_000;
const RELOADED_KEY = "tidegate.reloaded";
/** A file that is still missing after a reload must not cause a loop. */
const RELOAD_PAUSE_MS = 10_000;

/**
 * Returns what to say about the error of a screen. If its code could not be fetched, the page reloads as soon as the server
 * responds: a browser does not fetch a failed module again.
 */
export function useReloadWhenReachable(error: unknown): string {
  const isFetchError = /preload CSS|dynamically imported module|module script failed/i.test(String(error));
  useEffect(() => {
    if (!isFetchError) return;
    const reload = () => {
      if (Date.now() - Number(sessionStorage.getItem(RELOADED_KEY)) < RELOAD_PAUSE_MS) return;
      sessionStorage.setItem(RELOADED_KEY, String(Date.now()));
      location.reload();
    };
    const timer = setInterval(() => loginMethods().then(reload, () => {}), POLL_MS);
    return () => clearInterval(timer);
  }, [isFetchError]);
  return isFetchError ? `${SERVER} cannot be reached. This page opens as soon as it is back.` : errorMessage(error);
}
