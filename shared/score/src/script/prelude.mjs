// Runs before any script. It provides `require`, the context of a call, and checks what a function returns.

const RESULTS_MAX = 10_000;
const MESSAGE_LENGTH_MAX = 4096;
const NODE_GLOBALS =
  "Buffer TextDecoder TextEncoder URL URLSearchParams process structuredClone";

function once(compute) {
  let value;
  return () => {
    value ??= compute();
    return value;
  };
}

/** Adds properties that are computed when they are first read. */
function withLazy(object, getters) {
  for (const [name, compute] of Object.entries(getters)) {
    const set = (value) =>
      Object.defineProperty(object, name, { value, writable: true });
    Object.defineProperty(object, name, {
      get: once(compute),
      set,
      configurable: true,
    });
  }
  return object;
}

/** Returns the function that evaluates a module once, by its resolved name. */
function createLoader(host, spectral) {
  const modules = new Map();
  const load = (name) => {
    if (!modules.has(name)) {
      const module = { exports: {} };
      modules.set(name, module);
      try {
        const require = (specifier) => load(host.resolve(name, specifier));
        const run = host.compile(name);
        if (run) run.call(module.exports, module, module.exports, require);
        else if (host.isProvided(name)) module.exports = spectral()(name);
        else module.exports = host.namespace(name);
      } catch (error) {
        modules.delete(name);
        throw error;
      }
    }
    return modules.get(name).exports;
  };
  return load;
}

function createContext(host, load) {
  const [unresolved, resolved] = [false, true].map((isResolved) =>
    once(() => host.document(isResolved)),
  );
  const formats = once(() => {
    const all = Object.values(load("@stoplight/spectral-formats"));
    return new Set(all.filter(({ name }) => host.hasFormat(name)));
  });
  const source = host.source;
  const parserResult = () => ({ data: unresolved(), diagnostics: [] });
  const document = withLazy(
    { source },
    { data: unresolved, formats, parserResult },
  );
  const findAssociatedItemForPath = (path, isResolved) => {
    const [name, ...found] = host.locate(path.map(String), !!isResolved);
    const holder = name === source ? document : { source: name };
    return { document: holder, path: found };
  };
  const graph = () =>
    host.namespace("tidegate:graph").createGraph(source, unresolved());
  const documentInventory = withLazy(
    { document, source, findAssociatedItemForPath },
    { unresolved, resolved, formats, graph },
  );
  return { document, documentInventory };
}

function checked(results, path) {
  if (results === undefined || results === null) return [];
  if (!Array.isArray(results))
    throw new TypeError("it must return an array, or nothing");
  if (results.length > RESULTS_MAX)
    throw new RangeError(`it returned more than ${RESULTS_MAX} results`);
  // As in Spectral, a key may be escaped as in a JSON pointer.
  const key = (written) =>
    String(written).replaceAll("~1", "/").replaceAll("~0", "~");
  return results.map((result) => {
    const at = result?.path ?? path;
    if (typeof result?.message !== "string" || !Array.isArray(at))
      throw new TypeError("a result needs a message, and its path is an array");
    return [result.message.slice(0, MESSAGE_LENGTH_MAX), ...at.map(key)];
  });
}

/** Sets the globals, and returns the functions that Rust calls. */
export function install(host) {
  const node = once(() => host.namespace("tidegate:node").createGlobals(host));
  const spectral = once(() =>
    host.namespace("tidegate:spectral").createModules(host, node),
  );
  const load = createLoader(host, spectral);
  const { document, documentInventory } = createContext(host, load);
  const exportOf = (name) => load(name)?.default ?? load(name);
  let described;
  const describe = (name) => {
    described ??= host.namespace("tidegate:ruleset").describe(exportOf(name));
    return described;
  };

  const silent = () => {};
  Object.assign(globalThis, {
    global: globalThis,
    console: new Proxy({}, { get: () => silent }),
    require: (specifier) => load(host.resolve("", specifier)),
    __tidegateLoad: load,
  });
  for (const name of NODE_GLOBALS.split(" "))
    withLazy(globalThis, { [name]: () => node()[name] });

  return {
    definition: (name) => describe(name).definition,
    function: (name, index) =>
      index === undefined ? exportOf(name) : describe(name).functions[index],
    valueAt: (isResolved, path) =>
      path.reduce(
        (value, key) => value?.[key],
        documentInventory[isResolved ? "resolved" : "unresolved"],
      ),
    call: async (check, input, options, path, rule) => {
      const context = { path: [...path], document, documentInventory, rule };
      return checked(await check(input, options, context), path);
    },
  };
}
