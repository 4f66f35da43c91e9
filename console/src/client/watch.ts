/** Follows the changes of an environment, and reads the screen again after them. */

import { WatchEvent_Operation, WatchService } from "@admin/watch_pb";
import { createClient } from "@connectrpc/connect";
import { useDocumentVisibility } from "@mantine/hooks";
import { useEffect, useState } from "react";
import { queryClient } from "./calls";
import { errorMessage } from "./errors";
import { session } from "./session";
import { transport } from "./transport";

/** The node sends a bookmark every 5 s. */
const SILENCE_MS_MAX = 15_000;
const RETRY_MS = 2_000;
/** A burst of changes causes one read in this time. */
const REFRESH_MS = 500;

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns a function that requests a refresh. Refreshes never overlap, and one follows every request. */
function refresher(): () => void {
  let [isRunning, isRequested] = [false, false];
  return async () => {
    isRequested = true;
    if (isRunning) return;
    isRunning = true;
    while (isRequested) {
      isRequested = false;
      await queryClient.invalidateQueries({ predicate: ({ meta }) => !meta?.ignoresChanges });
      await pause(REFRESH_MS);
    }
    isRunning = false;
  };
}

async function follow(environment: string, signal: AbortSignal, onProblem: (problem?: string) => void): Promise<void> {
  const requestRefresh = refresher();
  while (!signal.aborted) {
    const silence = new AbortController();
    const expect = () => setTimeout(() => silence.abort(new Error("The node does not respond.")), SILENCE_MS_MAX);
    let [timer, isFirst, problem] = [expect(), true, "The node has closed the connection."];
    try {
      const options = { signal: AbortSignal.any([signal, silence.signal]) };
      for await (const event of createClient(WatchService, transport).watch({ environment }, options)) {
        clearTimeout(timer);
        timer = expect();
        onProblem(undefined);
        // Changes from before the stream are not replayed.
        if (isFirst || event.operation !== WatchEvent_Operation.BOOKMARK) requestRefresh();
        isFirst = false;
      }
    } catch (error) {
      problem = errorMessage(error);
    }
    clearTimeout(timer);
    // A stream that has worked gets one more attempt before its end is reported.
    if (isFirst && !signal.aborted) {
      onProblem(problem);
      await pause(RETRY_MS);
    } else {
      await pause(REFRESH_MS);
    }
  }
}

/** Keeps the screen up to date. Returns why it is not, while it is not. */
export function useLiveUpdates(environment: string): string | undefined {
  const [problem, setProblem] = useState<string>();
  // Over HTTP/1.1 a browser has six connections for all its tabs.
  const isWatching = useDocumentVisibility() === "visible";
  const { isExpired } = session.use();
  useEffect(() => {
    if (!isWatching || isExpired) return;
    const stop = new AbortController();
    void follow(environment, stop.signal, setProblem);
    return () => stop.abort();
  }, [environment, isWatching, isExpired]);
  return isExpired ? undefined : problem;
}
