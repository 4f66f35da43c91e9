// Builds what a script sees from plain data, and gives back a function that collects what it changed.
// Nothing of the script runs before this, so that it cannot change what is used here.
//
// Every run parses this file, so lines between `//#if` and `//#end` are left out for a script that contains none of the
// words after `//#if`. `host` holds the functions of `engine.rs`.
(function (input, host) {
  'use strict';
  const { parse, stringify } = JSON;
  const text = String;
  const textOrNull = (it) => (it === null || it === undefined ? null : text(it));
  const data = parse(input);

  // Texts are searched place by place, without asking whether to go on: two long ones would take hours.
  const COMPARISONS_MAX = 2 ** 31;
  for (const name of ['includes', 'indexOf', 'lastIndexOf', 'replace', 'replaceAll', 'split']) {
    const search = String.prototype[name];
    String.prototype[name] = function (wanted, ...rest) {
      if (typeof wanted === 'string' && wanted.length * this.length > COMPARISONS_MAX) {
        throw new RangeError('both texts are too long for ' + name);
      }
      return search.call(this, wanted, ...rest);
    };
  }

  const define = (target, methods) => {
    for (const [name, value] of Object.entries(methods)) {
      Object.defineProperty(target, name, { value, writable: true, configurable: true });
    }
  };

  // Nashorn has both `request.path` and `request.path()`, but a JavaScript string cannot be called. `calls.rs` rewrites
  // such a call to `request.path$()`, which ends up here.
  for (const name of data.calls) {
    Object.defineProperty(Object.prototype, name + '$', {
      get() {
        // Strings stand in for Java's enum constants.
        const member = name === 'name' && typeof this === 'string' ? this : this[name];
        if (typeof member === 'function' || member === undefined) return member;
        return (...value) => (value.length ? (this[name] = value[0]) : member);
      },
    });
  }

  // Adds a getter and a setter for each property.
  const bean = (object) => {
    for (const name of Object.keys(object)) {
      const suffix = name[0].toUpperCase() + name.slice(1);
      object['get' + suffix] = () => object[name];
      object['set' + suffix] = (value) => { object[name] = value; };
    }
    return object;
  };

  // java.util.List and java.util.Set.
  class List extends Array {
    static get [Symbol.species]() { return Array; }
    get(index) {
      if (!(index in this)) throw new RangeError(`index ${index} is out of bounds for length ${this.length}`);
      return this[index];
    }
    size() { return this.length; }
    isEmpty() { return this.length === 0; }
    contains(value) { return this.includes(value); }
    //#if add set remove clear retainAll containsAll subList toArray getFirst() getLast equals
    add(...args) { this.splice(args.length > 1 ? args[0] : this.length, 0, args.at(-1)); return true; }
    addAll(values) { this.push(...values); return values.length > 0; }
    set(index, value) { const before = this.get(index); this[index] = value; return before; }
    remove(wanted) {
      if (typeof wanted === 'number') { this.get(wanted); return this.splice(wanted, 1)[0]; }
      return this.includes(wanted) && this.splice(this.indexOf(wanted), 1).length > 0;
    }
    removeIf(test) { return this.splice(0, Infinity, ...this.filter((it) => !test(it))).length > this.length; }
    removeAll(values) { return this.removeIf((it) => values.includes(it)); }
    retainAll(values) { return this.removeIf((it) => !values.includes(it)); }
    clear() { this.length = 0; }
    containsAll(values) { return values.every((it) => this.contains(it)); }
    subList(from, to) { return this.constructor.from(this.slice(from, to)); }
    toArray() { return [...this]; }
    getFirst() { return this.get(0); }
    getLast() { return this.get(this.length - 1); }
    equals(other) { return Array.isArray(other) && stringify(this) === stringify(other); }
    //#end
    iterator() {
      let index = 0;
      return { hasNext: () => index < this.length, next: () => this.get(index++) };
    }
    //#if stream lines
    stream() {
      const next = (values) => ValueList.from(values).stream();
      const first = () => ({
        isPresent: () => this.length > 0,
        isEmpty: () => this.length === 0,
        ifPresent: (see) => this.slice(0, 1).forEach((it) => see(it)),
        get: () => this.get(0),
        orElse: (other) => (this.length ? this[0] : other),
      });
      return {
        filter: (test) => next(this.filter((it) => test(it))),
        map: (change) => next(this.map((it) => change(it))),
        distinct: () => next(new Set(this)),
        sorted: (compare = (a, b) => (a > b) - (a < b)) => next([...this].sort(compare)),
        limit: (count) => next(this.slice(0, count)),
        skip: (count) => next(this.slice(count)),
        anyMatch: (test) => this.some((it) => test(it)),
        allMatch: (test) => this.every((it) => test(it)),
        noneMatch: (test) => !this.some((it) => test(it)),
        forEach: (see) => this.forEach((it) => see(it)),
        count: () => this.length,
        findFirst: first,
        findAny: first,
        toArray: () => [...this],
        toList: () => ValueList.from(this),
      };
    }
    //#end
  }

  // A list of the gateway, which prints as in Java. A list in an attribute may come from a script, and prints as an array.
  class ValueList extends List {
    toString() { return `[${this.join(', ')}]`; }
  }

  class HeaderNames extends ValueList {
    contains(name) { return this.includes(text(name).toLowerCase()); }
  }

  // java.util.Map over the object's own properties. Subclasses replace the first five methods.
  const READ = Symbol('read');
  const entry = (key, value) => bean({ key, value });
  class JavaMap {
    [READ](key) { return this.containsKey(key) ? this[key] : null; }
    containsKey(key) { return Object.hasOwn(this, key); }
    keySet() { return ValueList.from(Object.keys(this)); }
    put(key, value) { const before = this[READ](key); this[key] = value; return before; }
    remove(key) { const before = this[READ](key); delete this[key]; return before; }
    get(key) { return this[READ](key); }
    size() { return this.keySet().length; }
    isEmpty() { return this.size() === 0; }
    values() { return ValueList.from(this.keySet(), (key) => this[READ](key)); }
    entrySet() { return ValueList.from(this.keySet(), (key) => entry(key, this[READ](key))); }
    // Headers are a Map and an Iterable, whose `forEach` differ in the number of parameters.
    forEach(see) { this.entrySet().forEach((it) => (see.length === 1 ? see(it) : see(it.key, it.value))); }
    clear() { this.keySet().forEach((key) => this.remove(key)); }
    toString() { return `{${this.entrySet().map((it) => `${it.key}=${it.value}`).join(', ')}}`; }
    //#if getOrDefault containsValue putAll IfAbsent IfPresent
    getOrDefault(key, other) { return this[READ](key) ?? other; }
    containsValue(value) { return this.values().some((it) => stringify(it) === stringify(value)); }
    putAll(map) { for (const [key, value] of entries(map)) this.put(key, value); }
    putIfAbsent(key, value) { return this[READ](key) ?? this.put(key, value); }
    computeIfAbsent(key, make) {
      if (!this.containsKey(key)) this.put(key, make(key));
      return this[READ](key);
    }
    computeIfPresent(key, change) {
      if (this.containsKey(key)) this.put(key, change(key, this[READ](key)));
      return this[READ](key);
    }
    //#end
  }
  const entries = (map) =>
    (map instanceof JavaMap ? map.keySet().map((key) => [key, map[READ](key)]) : Object.entries(map));

  // Gives parsed JSON the methods of Java's collections.
  const collections = (value) => {
    if (value === null || typeof value !== 'object') return value;
    Object.values(value).forEach(collections);
    return Object.setPrototypeOf(value, (Array.isArray(value) ? List : JavaMap).prototype);
  };

  // Makes the entries of a map its properties: `map.key`, `map['key']`, `in`, `delete` and `for … in`.
  const indexed = (map) => {
    const proxy = new Proxy(map, {
      get(_, name) {
        const value = typeof name === 'string' ? map[READ](name) : undefined;
        if (name === 'hasOwnProperty') return (key) => map.containsKey(key);
        if (name === 'toJSON') return () => Object.fromEntries(entries(map));
        if (typeof map[name] !== 'function') return value;
        const method = (...args) => {
          const returned = map[name](...args);
          return returned === map ? proxy : returned;
        };
        if (!Array.isArray(value)) return value ?? method;
        // The client names parameters and headers: `?size=10` must not hide `size()`, nor the reverse.
        return new Proxy(method, {
          get: (__, key) => (typeof value[key] === 'function' ? value[key].bind(value) : value[key]),
        });
      },
      set: (_, name, value) => { map.put(name, value); return true; },
      deleteProperty: (_, name) => { map.remove(name); return true; },
      has: (_, name) => typeof name === 'string' && map.containsKey(name),
      ownKeys: () => map.keySet(),
      getOwnPropertyDescriptor: (_, name) =>
        (name in proxy ? { value: map[READ](name), enumerable: true, writable: true, configurable: true } : undefined),
    });
    return proxy;
  };

  // Gravitee's MultiValueMap: lists of values by name, in order.
  class Values extends JavaMap {
    #lists = new Map();
    #before;
    constructor(list) {
      super();
      for (const [name, value] of list) this.add(name, value);
      this.#before = stringify(Values.pairs(this));
    }
    [READ](name) { return this.#lists.get(this.normal(name)) ?? null; }
    normal(name) { return text(name); }
    kept(value) { return text(value); }
    getAll(name) { return ValueList.from(this[READ](name) ?? []); }
    getFirst(name) { return this[READ](name)?.[0] ?? null; }
    contains(name) { return this.containsKey(name); }
    containsKey(name) { return this.#lists.has(this.normal(name)); }
    names() { return this.keySet(); }
    keySet() { return ValueList.from(this.#lists.keys()); }
    add(name, value) {
      for (const one of Array.isArray(value) ? [...value] : [value]) {
        if (!this.containsKey(name)) this.#lists.set(this.normal(name), new ValueList());
        this[READ](name).push(this.kept(one));
      }
      return this;
    }
    set(name, value) { return this.remove(name).add(name, value); }
    put(name, value) { const before = this[READ](name); this.set(name, value); return before; }
    remove(name) { this.#lists.delete(this.normal(name)); return this; }
    //#if setAll containsAllKeys ValueMap ValuesMap deeplyEquals iterator
    setAll(map) { for (const [name, value] of entries(map)) this.set(name, value); }
    containsAllKeys(names) { return names.every((name) => this.containsKey(name)); }
    toListValuesMap() { return indexed(new this.constructor(Values.pairs(this))); }
    toSingleValueMap() {
      const copy = new this.constructor(Values.pairs(this));
      const single = new JavaMap();
      define(single, { keySet: () => copy.keySet(), containsKey: (name) => copy.containsKey(name) });
      return indexed(Object.defineProperty(single, READ, { value: (name) => copy.getFirst(name) }));
    }
    deeplyEquals(other) {
      const isSame = (name) => stringify(this.getAll(name)) === stringify(other.getAll(name));
      return this.size() === other.size() && this.keySet().every(isSame);
    }
    iterator() { return List.from(Values.pairs(this), (pair) => entry(...pair)).iterator(); }
    //#end
    static pairs(values) {
      return [...values.#lists].flatMap(([name, list]) => list.map((value) => [name, values.kept(value)]));
    }
    static changes(values) {
      const pairs = Values.pairs(values);
      return stringify(pairs) === values.#before ? null : pairs;
    }
  }

  class Headers extends Values {
    normal(name) { return text(name).toLowerCase(); }
    get(name) { return this.getFirst(name); }
    keySet() { return HeaderNames.from(super.keySet()); }
  }

  class Parameters extends Values {
    // One without `=` has no value.
    kept(value) { return textOrNull(value); }
  }

  const PREFIX = 'gravitee.attribute.';
  const attributes = Object.assign(Object.create(null), collections(data.attributes));
  const before = Object.create(null);
  for (const name of Object.keys(attributes)) before[name] = stringify(attributes[name]);
  const lookup = (name) => {
    for (const known of [name, PREFIX + name]) if (known in attributes) return attributes[known];
    const short = name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name;
    return Object.hasOwn(data.facts, short) ? data.facts[short] : null;
  };
  const put = (name, value) => { attributes[name] = value; };
  const remove = (name) => { delete attributes[name]; };
  class Attributes extends JavaMap {
    [READ](name) { return lookup(name); }
    containsKey(name) { return lookup(name) !== null; }
    keySet() { return ValueList.from(Object.keys(attributes)); }
    put(name, value) { const old = lookup(name); put(name, value); return old; }
    set(name, value) { put(name, value); }
    remove(name) { const old = lookup(name); remove(name); return old; }
  }

  //#if equals Equals contains isEmpty isBlank compareTo atches replaceAll replaceFirst strip hashCode getBytes
  //#or toCharArray subSequence lines Value()
  const literally = String.prototype.replaceAll;
  const compare = (left, right) => {
    let at = 0;
    while (at < left.length && left[at] === right[at]) at++;
    return at < Math.min(left.length, right.length) ? left.charCodeAt(at) - right.charCodeAt(at) : left.length - right.length;
  };
  define(String.prototype, {
    equals(other) { return this === other; },
    contentEquals(other) { return this === text(other); },
    equalsIgnoreCase(other) { return typeof other === 'string' && this.toLowerCase() === other.toLowerCase(); },
    compareTo(other) { return compare(this, other); },
    compareToIgnoreCase(other) { return compare(this.toLowerCase(), other.toLowerCase()); },
    contains(part) { return this.includes(part); },
    isEmpty() { return this === ''; },
    isBlank() { return this.trim() === ''; },
    strip: String.prototype.trim,
    stripLeading: String.prototype.trimStart,
    stripTrailing: String.prototype.trimEnd,
    subSequence: String.prototype.substring,
    toCharArray() { return this.split(''); },
    lines() { return List.from(this ? this.replace(/(\r\n?|\n)$/, '').split(/\r\n?|\n/) : []).stream(); },
    hashCode() { return this.split('').reduce((hash, it) => (Math.imul(hash, 31) + it.charCodeAt(0)) | 0, 0); },
    getBytes(charset = 'UTF-8') {
      const bytes = /^utf-?8$/i.test(charset) ? unescape(encodeURIComponent(this)) : this;
      if (/^utf-?(16|32)/i.test(charset) || /[^\0-\xff]/.test(bytes)) throw new RangeError('cannot encode as ' + charset);
      return bytes.split('').map((it) => (it.charCodeAt(0) << 24) >> 24);
    },
    regionMatches(...args) {
      const [from, other, otherFrom, length] = args.slice(-4);
      const [left, right] = [this.substr(from, length), other.substr(otherFrom, length)];
      return left.length === length && (args[0] === true ? left.equalsIgnoreCase(right) : left === right);
    },
    matches(pattern) { return host.matches(this, text(pattern)); },
    replaceFirst(pattern, by) { return host.replace(this, text(pattern), text(by), false) ?? this.replace(pattern, by); },
    // Nashorn has only Java's method, whose string is a regular expression. What Java rejects keeps JavaScript's meaning.
    replaceAll(pattern, by) {
      const isJava = typeof pattern === 'string' && typeof by === 'string' && /[\\^$.|?*+()[{]/.test(pattern + by);
      return (isJava ? host.replace(this, pattern, by, true) : null) ?? literally.call(this, pattern, by);
    },
  });
  define(Number.prototype, {
    equals(other) { return this === other; },
    compareTo(other) { return Math.sign(this - other); },
    intValue() { return Math.trunc(this); },
    longValue() { return Math.trunc(this); },
    doubleValue() { return this; },
    floatValue() { return Math.fround(this); },
  });
  define(Boolean.prototype, { equals(other) { return this === other; }, booleanValue() { return this; } });
  //#end

  const requestHeaders = new Headers(data.request.headers);
  const responseHeaders = new Headers(data.response.headers);
  const parameters = new Parameters(data.request.parameters);
  const status = data.response.status;
  // The client's `Host` reaches the endpoint only if a policy sets it, which replaces this list.
  const hostBefore = requestHeaders[READ]('host');
  let sslSession = null;
  //#if slSession
  if (data.tls) {
    const subject = data.tls.subject && bean({ name: data.tls.subject });
    if (subject) define(subject, { toString: () => data.tls.subject });
    const verified = (value) => {
      if (!subject) throw new Error('peer not authenticated');
      return value;
    };
    const certificates = [bean({ subjectDN: subject, subjectX500Principal: subject })];
    sslSession = Object.assign(bean({ ...data.tls.session, peerPrincipal: subject, peerCertificates: certificates }), {
      isValid: () => true,
      getPeerPrincipal: () => verified(subject),
      getPeerCertificates: () => verified(certificates),
    });
  }
  //#end
  const metrics = data.metrics && bean(Object.setPrototypeOf(collections(data.metrics), Object.prototype));
  const metricsBefore = stringify(metrics?.customMetrics);
  if (metrics) metrics.addCustomMetric = (name, value) => { metrics.customMetrics[name] = text(value); };
  const request = bean(Object.assign(data.request, {
    headers: indexed(requestHeaders),
    parameters: indexed(parameters),
    pathParameters: indexed(new Parameters(data.request.pathParameters)),
    sslSession,
    metrics,
  }));
  const response = bean(Object.assign(data.response, { headers: indexed(responseHeaders) }));
  const State = { SUCCESS: 'SUCCESS', FAILURE: 'FAILURE' };
  define(State, { values: () => Object.keys(State), valueOf: (name) => State[name] });
  Object.freeze(State);
  const result = bean({ state: State.SUCCESS, code: 500, error: null, key: null, contentType: null });
  const ignore = () => {};
  Object.assign(globalThis, {
    request, response, result, State,
    PolicyResult: { State },
    context: Object.assign(bean({
      attributes: indexed(new Attributes()),
      properties: collections(data.properties ?? {}),
      dictionaries: collections(data.dictionaries ?? {}),
    }), {
      attribute: (name, ...value) => (value.length ? put(name, value[0]) : lookup(name)),
      getAttribute: lookup,
      setAttribute: put,
      removeAttribute: remove,
    }),
    print: ignore,
    console: { log: ignore, info: ignore, warn: ignore, error: ignore, debug: ignore },
  });

  let messageChanges = () => null;
  //#if message
  // Brokers keep the case of names, so a header keeps the spelling that it first had.
  const spellings = new Map();
  class MessageHeaders extends Headers {
    add(name, value) {
      if (!spellings.has(this.normal(name))) spellings.set(this.normal(name), text(name));
      return super.add(name, value);
    }
  }
  if (data.message) {
    const headers = new MessageHeaders(data.message.headers);
    const { content } = data.message;
    const own = collections(data.message.attributes);
    const attribute = (name, ...value) => (value.length ? own.put(name, value[0]) : own.get(name) ?? own.get(PREFIX + name));
    collections(data.message.metadata);
    globalThis.message = Object.assign(bean(Object.assign(data.message, { headers: indexed(headers) })), {
      attribute, getAttribute: attribute, setAttribute: attribute, removeAttribute: (name) => own.remove(name),
    });
    messageChanges = () => ({
      headers: Values.changes(headers)?.map(([name, value]) => [spellings.get(name), value]),
      content: data.message.content === content ? null : textOrNull(data.message.content),
      attributes: own,
    });
  }
  //#end

  // Calls of `httpClient`, each with a function that waits for it.
  const calls = [];
  //#if httpClient Request(
  // A script that waits for a response is stopped, and runs again from its start once the response is there: see
  // `http_client.rs`. It must take the same path again, so its clock and its random numbers are those of the first run.
  const { responses, seed } = data.replay;
  let now = data.replay.startedMs;
  globalThis.Date = new Proxy(Date, {
    construct: (target, args, newTarget) => Reflect.construct(target, args.length ? args : [now], newTarget),
    apply: (target) => new target(now).toString(),
  });
  Date.now = () => now;
  let state = BigInt(seed) | 1n;
  Math.random = () => {
    // A linear congruential generator with the constants of MMIX; the high bits are the good ones.
    state = BigInt.asUintN(64, state * 6364136223846793005n + 1442695040888963407n);
    return Number(state >> 11n) / 2 ** 53;
  };

  const headersOf = (map) => new Headers(entries(map ?? {}));
  function Request(url = null, method = 'GET', headers = null, payload = null) {
    const made = bean({ url, method, headers: indexed(headersOf(headers)), payload });
    return Object.assign(made, { setHeaders: (map) => { made.headers = indexed(headersOf(map)); } });
  }
  const send = (target, callback) => {
    const { url, method, headers, payload } = typeof target === 'string' ? Request(target) : target;
    const index = calls.length;
    let outcome;
    const wait = () => {
      if (outcome) return outcome;
      if (index >= responses.length) {
        host.suspend(stringify(calls.slice(responses.length).map((call) => call.request)));
        throw new Error('waiting for a response');
      }
      const { error, endedMs, ...received } = responses[index];
      now = Math.max(now, endedMs);
      outcome = error
        ? { response: null, error: bean({ message: error }) }
        : { response: bean({ ...received, headers: indexed(new Headers(received.headers)) }), error: null };
      if (error) define(outcome.error, { toString: () => error });
      callback?.(outcome.response, outcome.error);
      return outcome;
    };
    const pairs = Values.pairs(headersOf(headers));
    calls.push({ wait, request: { url: text(url), method: text(method ?? 'GET'), headers: pairs, payload: textOrNull(payload) } });
    return {
      waitForComplete() { wait(); },
      getResponse: () => wait().response,
      isComplete: () => Boolean(wait()),
      isError: () => wait().error !== null,
      isSuccess: () => wait().error === null,
      get response() { return wait().response; },
      get complete() { return this.isComplete(); },
      get error() { return this.isError(); },
      get success() { return this.isSuccess(); },
    };
  };
  Object.assign(globalThis, { Request, httpClient: { get: send, send } });
  //#end

  return function collect(value) {
    // A callback may add calls.
    for (const call of calls) call.wait();
    const isHostSet = requestHeaders[READ]('host') !== hostBefore;
    const changed = Object.create(null);
    for (const name of Object.keys(attributes)) {
      const now = stringify(attributes[name]);
      if (now !== undefined && now !== before[name]) changed[name] = parse(now);
    }
    const removed = Object.keys(before).filter((name) => !(name in attributes));
    return stringify({
      value: textOrNull(value),
      isFailed: text(result.state) === State.FAILURE,
      code: Number(result.code) | 0,
      error: textOrNull(result.error),
      key: textOrNull(result.key),
      contentType: textOrNull(result.contentType),
      requestHeaders: isHostSet ? Values.pairs(requestHeaders) : Values.changes(requestHeaders),
      isHostSet,
      responseHeaders: Values.changes(responseHeaders),
      parameters: Values.changes(parameters),
      status: response.status === status ? null : Number(response.status) | 0,
      attributes: changed,
      removed,
      message: messageChanges(),
      metrics: stringify(metrics?.customMetrics) === metricsBefore ? null : metrics.customMetrics,
    });
  };
})
