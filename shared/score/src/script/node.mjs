// The globals of Node.js that only compute. `process` describes no real process.

const URL_PARTS =
  "href origin protocol username password host hostname port pathname search hash";

/** In these strings each character is a byte. */
const toBinary = (bytes) =>
  Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
const percentEncoded = (bytes) =>
  Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, "0")}`);
const CODECS = {
  utf8: [
    (text) =>
      encodeURIComponent(text.toWellFormed()).replace(/%(..)/g, (_, hex) =>
        String.fromCharCode(Number.parseInt(hex, 16)),
      ),
    (bytes) => decodeURIComponent(percentEncoded(bytes).join("")),
  ],
  latin1: [(text) => text, toBinary],
  base64: [
    (text) => atob(text.replaceAll("-", "+").replaceAll("_", "/")),
    (bytes) => btoa(toBinary(bytes)),
  ],
};

function codec(encoding = "utf8") {
  const found = CODECS[encoding.toLowerCase().replace("-", "")];
  if (!found) throw new TypeError(`the sandbox has no encoding ${encoding}`);
  return found;
}

class Buffer extends Uint8Array {
  static from(source, encoding) {
    if (typeof source !== "string") return new Buffer(source);
    const binary = codec(encoding)[0](source);
    return new Buffer([...binary].map((byte) => byte.charCodeAt(0)));
  }
  static byteLength = (source, encoding) =>
    Buffer.from(source, encoding).length;
  static isBuffer = (value) => value instanceof Buffer;
  toString(encoding) {
    return codec(encoding)[1](this);
  }
}

class TextEncoder {
  encode = (text = "") => new Uint8Array(Buffer.from(text));
}

class TextDecoder {
  constructor(encoding) {
    this.decode = (bytes) => Buffer.from(bytes).toString(encoding);
  }
}

function structuredClone(value, copies = new Map()) {
  if (!value || typeof value !== "object") return value;
  if (value instanceof Date || value instanceof RegExp)
    return new value.constructor(value);
  if (value instanceof Map || value instanceof Set)
    return new value.constructor(structuredClone([...value], copies));
  if (!copies.has(value)) {
    const copy = Array.isArray(value) ? [] : {};
    copies.set(value, copy);
    for (const key of Object.keys(value))
      copy[key] = structuredClone(value[key], copies);
  }
  return copies.get(value);
}

function createUrlClasses(host) {
  /** It cannot be changed. */
  class URLSearchParams {
    #pairs;
    constructor(source = "") {
      if (typeof source === "string")
        this.#pairs = host.parseQuery(source.replace(/^\?/, ""));
      else if (source[Symbol.iterator]) this.#pairs = [...source];
      else this.#pairs = Object.entries(source);
    }
    getAll = (name) =>
      this.#pairs.filter(([key]) => key === name).map(([, value]) => value);
    get = (name) => this.getAll(name)[0] ?? null;
    has = (name) => this.getAll(name).length > 0;
    keys = () => this.#pairs.map(([key]) => key).values();
    values = () => this.#pairs.map(([, value]) => value).values();
    entries = () => this.#pairs.values();
    [Symbol.iterator] = this.entries;
    forEach(visit) {
      for (const [key, value] of this) visit(value, key, this);
    }
    get size() {
      return this.#pairs.length;
    }
    toString = () =>
      this.#pairs
        .map((pair) => pair.map(encodeURIComponent).join("="))
        .join("&")
        .replaceAll("%20", "+");
  }
  const parse = (text, base) =>
    host.parseUrl(String(text), base === undefined ? null : String(base));
  class URL {
    constructor(text, base) {
      const parts = parse(text, base);
      if (!parts) {
        const error = new TypeError("Invalid URL");
        throw Object.assign(error, { code: "ERR_INVALID_URL" });
      }
      const set = () => {
        throw new TypeError("a URL cannot be changed in the sandbox");
      };
      for (const [index, name] of URL_PARTS.split(" ").entries())
        Object.defineProperty(this, name, { get: () => parts[index], set });
      this.searchParams = new URLSearchParams(this.search);
    }
    static canParse = (text, base) => !!parse(text, base);
    toString = () => this.href;
    toJSON = this.toString;
  }
  return { URL, URLSearchParams };
}

export function createGlobals(host) {
  return {
    Buffer,
    TextDecoder,
    TextEncoder,
    ...createUrlClasses(host),
    process: { env: {}, argv: [], platform: "linux", versions: {} },
    structuredClone: (value) => structuredClone(value),
  };
}
