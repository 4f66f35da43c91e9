// A ruleset that runs Spectral once for each of the `paths` of a document, on its `data`, and reports what is selected.
// Spectral has two engines, and the first has defects that the second has not, so it reports for both.

import { Spectral } from "@stoplight/spectral-core";
import { JSONPath } from "jsonpath-plus";

async function select(given, data) {
  const selected = [];
  const record = (_input, _options, { path }) => {
    selected.push(path.join("/"));
  };
  try {
    const spectral = new Spectral();
    spectral.setRuleset({
      // biome-ignore lint/suspicious/noThenProperty: Spectral's name
      rules: { one: { given, then: { function: record } } },
    });
    await spectral.run(JSON.stringify(data));
    return selected;
  } catch {
    return null;
  }
}

function selectWithFallback(path, json) {
  try {
    const found = JSONPath({ path, json, resultType: "path" });
    return found.map((one) => JSONPath.toPathArray(one).slice(1).join("/"));
  } catch {
    return null;
  }
}

async function selectAll({ paths, data }) {
  const all = [];
  for (const given of paths)
    all.push([await select(given, data), selectWithFallback(given, data)]);
  return [{ message: JSON.stringify(all) }];
}

export default {
  // biome-ignore lint/suspicious/noThenProperty: Spectral's name
  rules: { all: { given: "$", then: { function: selectAll } } },
};
