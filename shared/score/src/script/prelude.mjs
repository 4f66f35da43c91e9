// Runs before a custom function. It imitates the modules of Spectral that functions import, and checks their results.

const RESULTS_MAX = 1000;
const MESSAGE_LENGTH_MAX = 4096;
const CORE_FUNCTIONS =
  "alphabetical casing defined enumeration falsy length or pattern schema truthy undefined unreferencedReusableObject xor";
const FORMATS =
  "oas2 oas3 oas3_0 oas3_1 oas3_2 aas2 aas2_0 aas2_1 aas2_2 aas2_3 aas2_4 aas2_5 aas2_6 aas3 aas3_0 aas3_1";

function once(compute) {
  let value;
  return () => {
    value ??= compute();
    return value;
  };
}

function byName(names, create) {
  return Object.fromEntries(
    names.split(" ").map((name) => [name, create(name)]),
  );
}

function createModules(host) {
  const functions = byName(
    CORE_FUNCTIONS,
    (name) => (input, options, context) =>
      JSON.parse(
        host.core(
          name,
          JSON.stringify(options ?? null),
          (context?.path ?? []).map(String),
          JSON.stringify(input),
        ),
      ),
  );
  const createRulesetFunction =
    ({ input: schema, errorOnInvalidInput }, check) =>
    (input, options, context) => {
      const errors = schema ? functions.schema(input, { schema }, context) : [];
      if (errors.length === 0) return check(input, options, context);
      return errorOnInvalidInput ? errors : [];
    };
  return {
    "@stoplight/spectral-core": { createRulesetFunction },
    "@stoplight/spectral-functions": functions,
    "@stoplight/spectral-formats": byName(FORMATS, (name) => ({
      name: name.replace("_", ""),
    })),
  };
}

function checked(results, path) {
  if (results === undefined || results === null) return [];
  if (!Array.isArray(results))
    throw new TypeError("it must return an array, or nothing");
  if (results.length > RESULTS_MAX)
    throw new RangeError(`it returned more than ${RESULTS_MAX} results`);
  return results.map((result) => {
    const at = result?.path ?? path;
    if (typeof result?.message !== "string" || !Array.isArray(at))
      throw new TypeError("a result needs a message, and its path is an array");
    return [result.message.slice(0, MESSAGE_LENGTH_MAX), ...at.map(String)];
  });
}

/** Sets the globals. Returns the modules, and the function that makes a call. */
export function install(host, rule) {
  const modules = createModules(host);
  globalThis.console = byName("debug error info log warn", () => () => {});
  globalThis.require = (name) => {
    if (Object.hasOwn(modules, name)) return modules[name];
    throw new ReferenceError(`could not load module '${name}'`);
  };
  const formats = new Set(
    Object.values(modules["@stoplight/spectral-formats"]).filter(({ name }) =>
      host.formats.includes(name),
    ),
  );
  const [unresolved, resolved] = [false, true].map((isResolved) =>
    once(() => host.document(isResolved)),
  );
  const document = Object.defineProperty(
    { source: host.source, formats },
    "data",
    { get: unresolved },
  );
  const documentInventory = Object.defineProperties(
    { document, source: host.source, formats },
    { unresolved: { get: unresolved }, resolved: { get: resolved } },
  );
  const call = async (check, input, options, path) => {
    const context = { path: [...path], document, documentInventory, rule };
    return checked(await check(input, options, context), path);
  };
  return { modules, call };
}
