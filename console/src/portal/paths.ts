import { useLocation, useParams } from "react-router";

export const BASE = "/portal";
/** Where an authorisation server returns to Swagger UI, in a window of its own. */
export const OAUTH2_REDIRECT = `${BASE}/oauth2-redirect`;

/** Returns a path below `BASE`. It escapes each segment. */
export function pathIn(environment: string | undefined, ...segments: string[]): string {
  const prefix = environment && environment !== "DEFAULT" ? ["environments", environment] : [];
  return `/${[...prefix, ...segments].map(encodeURIComponent).join("/")}`;
}

/** Returns a function that makes a path in the current environment. */
export function usePaths(): (...segments: string[]) => string {
  const { environment } = useParams();
  return (...segments) => pathIn(environment, ...segments);
}

/** Returns the path of the login, which leads back to the current screen. */
export function useLoginPath(): string {
  const [path, { pathname, search }] = [usePaths(), useLocation()];
  const login = path("login");
  const isAccountPage = ["login", "register", "reset-password"].some((page) => pathname === path(page));
  return isAccountPage ? login + search : `${login}?${new URLSearchParams({ next: pathname + search })}`;
}

/** Returns `path` if it cannot lead to another site. */
export function localPath(path: string | null): string | undefined {
  return path !== null && /^\/\w/.test(path) ? path : undefined;
}
