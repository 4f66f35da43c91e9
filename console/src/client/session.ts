/** The browser's session. The cookie is HttpOnly, so only the server knows whether there is one. */

import { SERVER } from "./server";
import { createStore } from "./store";

export interface Session {
  /** Absent for a token with a role. */
  user?: string;
  /** Of the user, or else of the token. */
  name: string;
  csrfToken: string;
}

/** `current` stays after it has expired, so that the screens and their unsaved edits stay too. */
export const session = createStore<{ current?: Session; isExpired?: boolean }>({});

export type Credentials = { user: string; password: string } | { token: string };

const TIMEOUT_MS = 30_000;

async function request(path: string, body?: object): Promise<Response> {
  const headers = { "Content-Type": "application/json", "X-Xsrf-Token": session.get().current?.csrfToken ?? "" };
  const write = body && { method: "POST", headers, body: JSON.stringify(body) };
  return fetch(`/auth/${path}`, { ...write, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {
    throw new Error(`${SERVER} cannot be reached.`);
  });
}

async function parse<T>(response: Response): Promise<T> {
  const body = await response.json().catch(() => ({}));
  if (!response.ok) throw new Error(body.message ?? `${SERVER} responded with status ${response.status}.`);
  return body;
}

/** Adopts the session of the cookie. Returns whether there is one. */
export async function resumeSession(): Promise<boolean> {
  const response = await request("session");
  if (response.status === 401) return false;
  session.set({ current: await parse<Session>(response) });
  return true;
}

export async function loginMethods(): Promise<{ oidc: boolean; passwordsDisabled?: boolean }> {
  return parse(await request("methods"));
}

export async function logIn(credentials: Credentials): Promise<void> {
  session.set({ current: await parse<Session>(await request("login", credentials)) });
}

/** Ends the session, and forgets all data and unsaved edits by loading `home`. */
export async function logOut(home = "/console/"): Promise<void> {
  const response = await request("logout", {});
  if (response.status !== 401) await parse(response);
  sessionStorage.clear();
  session.set({});
  location.assign(home);
}

export function expireSession(): void {
  if (!session.get().isExpired) session.set({ ...session.get(), isExpired: true });
}

/** Returns the name of the user, or else of the token. */
export function callerName(): string {
  return session.get().current?.name ?? "";
}
