// Imitates the modules of Spectral that scripts import.

const CORE_FUNCTIONS =
  "alphabetical casing defined enumeration falsy length or pattern schema truthy undefined unreferencedReusableObject xor";
/** Without a violation these return an empty list, and the others nothing. */
const LIST_FUNCTIONS = ["or", "schema", "unreferencedReusableObject", "xor"];
const FORMATS = `oas2 oas3 oas3_0 oas3_1 oas3_2 aas2 aas2_0 aas2_1 aas2_2 aas2_3 aas2_4 aas2_5 aas2_6 aas3 aas3_0 aas3_1
  arazzo1_0 jsonSchema jsonSchemaLoose jsonSchemaDraft4 jsonSchemaDraft6 jsonSchemaDraft7 jsonSchemaDraft2019_09
  jsonSchemaDraft2020_12`;

/** Marks the functions and formats that Rust knows by their names. */
export const NATIVE = Symbol("native");

/** Writes a regular expression as YAML rulesets do. */
export const toJson = (value) =>
  JSON.stringify(value, (_, part) =>
    part instanceof RegExp ? String(part) : part,
  );

function natives(names, create) {
  const native = (name) =>
    Object.defineProperties(create(name), {
      name: { value: name },
      [NATIVE]: { value: true },
    });
  return Object.fromEntries(
    names.split(/\s+/).map((name) => [name, native(name)]),
  );
}

/** Returns the function that gives the exports of a module. */
export function createModules(host, node) {
  const functions = natives(CORE_FUNCTIONS, (name) => (input, options, at) => {
    const path = (at?.path ?? []).map(String);
    const found = JSON.parse(
      host.core(name, toJson(options ?? null), path, JSON.stringify(input)),
    );
    if (found.length > 0 || LIST_FUNCTIONS.includes(name)) return found;
  });
  const formats = natives(FORMATS, (name) => (document) => {
    // The top level decides.
    const top = JSON.stringify(document, (key, part) =>
      key && part?.constructor === Object ? {} : part,
    );
    return host.isOfFormat(name, top);
  });
  const createRulesetFunction =
    ({ input: schema, errorOnInvalidInput }, check) =>
    (input, options, context) => {
      const errors = schema ? functions.schema(input, { schema }, context) : [];
      if (errors.length === 0) return check(input, options, context);
      if (errorOnInvalidInput) return errors;
    };
  const ruleset = (name) => ({
    ...host.ruleset(`spectral:${name}`),
    "x-tidegate-builtin": `spectral:${name}`,
  });
  const modules = {
    "@stoplight/spectral-core": () => ({ createRulesetFunction }),
    "@stoplight/spectral-functions": () => functions,
    "@stoplight/spectral-formats": () => ({
      ...formats,
      asyncApi2: formats.aas2,
      asyncapi2: formats.aas2,
    }),
    "@stoplight/spectral-rulesets": () => ({
      oas: ruleset("oas"),
      asyncapi: ruleset("asyncapi"),
      arazzo: ruleset("arazzo"),
    }),
    "@stoplight/types": () => ({
      DiagnosticSeverity: { Error: 0, Warning: 1, Information: 2, Hint: 3 },
    }),
    url: () => ({ URL: node().URL, URLSearchParams: node().URLSearchParams }),
  };
  return (name) => modules[name]();
}
