/** Returns the text of a form's input; empty if it has none. */
export function entered(values: FormData, name: string): string {
  return String(values.get(name) ?? "");
}

/** Returns whether one of `texts` contains `search`, in any letter case. */
export function contains(search: string, ...texts: string[]): boolean {
  return texts.some((text) => text.toLowerCase().includes(search.trim().toLowerCase()));
}
