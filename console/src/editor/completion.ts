interface Variable {
  name: string;
  properties: string[];
}

/** Returns the names that complete the variable or property at the end of `text`, and how much of them is typed. */
export function completionsOf(text: string, variables: Variable[]): { typed: number; names: string[] } {
  const [found, parent, typed = ""] = /#(?:(\w+)\.)?(\w*)$/.exec(text) ?? [];
  const isInExpression = text.lastIndexOf("{") > text.lastIndexOf("}");
  if (!found || !isInExpression) return { typed: 0, names: [] };
  const known = parent
    ? (variables.find(({ name }) => name === parent)?.properties ?? [])
    : variables.map(({ name }) => name);
  return {
    typed: typed.length,
    names: known.filter((name) => name !== typed && name.toLowerCase().startsWith(typed.toLowerCase())),
  };
}
