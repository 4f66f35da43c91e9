import { useSearchParams } from "react-router";
import { useEnvironment } from "@/client/calls";

/** Returns a function that makes a path in the current environment. It escapes each segment. */
export function usePaths(): (...segments: string[]) => string {
  const environment = useEnvironment();
  return (...segments) => `/${[environment, ...segments].filter(Boolean).map(encodeURIComponent).join("/")}`;
}

/** State in the query of the URL. A value that equals its default is left out. */
export function useUrlState<T extends Record<string, string>>(
  defaults: T,
): [T, (changes: Partial<T>, options?: { replace?: boolean }) => void] {
  const [parameters, setParameters] = useSearchParams();
  const state = Object.fromEntries(
    Object.entries(defaults).map(([name, value]) => [name, parameters.get(name) ?? value]),
  );
  const update = (changes: Partial<T>, options?: { replace?: boolean }) => {
    const next = new URLSearchParams(location.search);
    for (const [name, value] of Object.entries(changes)) {
      if (value === undefined || value === defaults[name]) next.delete(name);
      else next.set(name, value);
    }
    setParameters(next, options);
  };
  return [state as T, update];
}
