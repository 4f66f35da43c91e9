// Prepares an engine for many runs of one script. Everything that outlasts a run is frozen, and the script's variables are
// those of a function, so no run can leave anything for the next.

/** Returns values whose prototypes a script can reach although no global leads to them. */
function unnamedBuiltIns() {
  const empty = () => [].values();
  return [
    function* () {},
    async () => {},
    async function* () {},
    empty(),
    ""[Symbol.iterator](),
    "".matchAll(/a/g),
    new Map().keys(),
    new Set().keys(),
    empty().drop(0),
    Iterator.from({ next() {} }),
    Iterator.concat?.(),
    Iterator.zip?.([]),
  ];
}

function freezeReachable(roots) {
  const found = new Set(roots);
  for (const object of found) {
    if (Object(object) !== object) continue;
    for (const key of Reflect.ownKeys(object)) {
      const { value, get, set } = Object.getOwnPropertyDescriptor(object, key);
      // A setter works on a frozen object too. That of `__proto__` changes only its receiver.
      if (set && key !== "__proto__")
        Object.defineProperty(object, key, { set: undefined });
      found.add(value).add(get).add(set);
    }
    found.add(Object.getPrototypeOf(Object.freeze(object)));
  }
}

/**
 * Returns a function that runs the script with the globals of a run, and returns the result of `collect`. In strict mode an
 * assignment to a frozen object throws, instead of having no effect.
 */
function compile(script, words, perRun, needsValue) {
  const constants = ["undefined", "NaN", "Infinity"];
  const declare = (names, from) =>
    names
      .filter((name) => words.has(name) && !constants.includes(name))
      .map((name) => `var ${name} = arguments[${from}].${name};`);
  // As for a global, `var result` keeps the value, and `const result` in the block hides it.
  const body = [
    ...declare(Object.getOwnPropertyNames(globalThis), 1),
    ...declare(perRun, 0),
    // A declaration leaves the script's value as it is.
    `{const result$ = arguments[3](() => typeof result === "object" && result);\n${script}\n}`,
  ].join("");
  // Only `eval` yields the value of the last statement.
  const source = needsValue ? "return eval(arguments[2]);" : body;
  const run = new Function(`"use strict"; ${source}`);
  return (globals, collect) => {
    let readResult;
    const value = run(globals, globalThis, body, (read) => (readResult = read));
    return collect(value, readResult);
  };
}

/** Returns a function from the input of a run to its changes; to null if a new engine might give another result. */
export default function prepare(prelude, host, called, script, needsValue) {
  const words = new Set(script.match(/[\w$]+/g));
  const { begin, classes } = prelude(host, called, words);
  // The engine calls this for every new error, also for one that the script catches.
  let hasError = false;
  Error.prepareStackTrace = () => {
    hasError = true;
  };
  delete Error.prepareStackTrace;
  freezeReachable([globalThis, ...classes, ...unnamedBuiltIns()]);

  let run;
  return (input, requestBody, responseBody) => {
    hasError = false;
    const { globals, collect } = begin(input, requestBody, responseBody);
    run ??= compile(script, words, Object.keys(globals), needsValue);
    const changes = run(globals, collect);
    return hasError ? null : changes;
  };
}
