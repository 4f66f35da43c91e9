// The graph of references that Spectral gives to functions, for the references in the document itself.

const escaped = (key) =>
  encodeURI(key.toWellFormed().replaceAll("~", "~0").replaceAll("/", "~1"));

export function createGraph(source, data) {
  const refMap = {};
  const visit = (value, pointer) => {
    if (typeof value?.$ref === "string") refMap[pointer] = value.$ref;
    else if (value && typeof value === "object")
      for (const key of Object.keys(value))
        visit(value[key], `${pointer}/${escaped(key)}`);
  };
  visit(data, "#");
  const targets = [...new Set(Object.values(refMap))];
  const nodes = Object.fromEntries([
    [source, { refMap, data }],
    ...targets.map((target) => [target, { refMap: {} }]),
  ]);
  return {
    nodes,
    size: () => targets.length + 1,
    hasNode: (name) => Object.hasOwn(nodes, name),
    getNodeData: (name) => nodes[name],
    overallOrder: () => [...targets, source],
    dependenciesOf: (name) => (name === source ? [...targets] : []),
    dependantsOf: (name) => (name === source ? [] : [source]),
  };
}
