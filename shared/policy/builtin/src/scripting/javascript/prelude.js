// Defines Gravitee's object model in an engine. Its `begin` builds what one run of a script sees from plain data, with a
// function that collects what the run changed. Nothing outside `begin` may hold data of a run, except `audience`.
//
// Lines between `//#if` and `//#end` are left out for a script that contains none of the words after `//#if`. `host` holds the
// functions of `engine.rs`, and `called` the members that `calls.rs` has rewritten. `words` are those of the script in a reused
// engine, where `begin` builds only what the script names; otherwise null.
((defineJavaMethods) => function (host, called, words) {
  'use strict';
  const { parse, stringify } = JSON;
  const { apply } = Reflect;
  const text = String;
  const textOrNull = (it) => (it === null || it === undefined ? null : text(it));
  const isNamed = (word) => words === null || words.has(word);

  // The token's single audience, which `begin` replaces: see `audience.rs`. It has `names` in the run that reads it as a list.
  let audience = null;
  const { includes } = String.prototype;
  // The position of a separator, such as '/', is one in the text.
  const isSearch = (name, wanted) =>
    name === 'contains' || name === 'includes' || (name.endsWith('ndexOf') && /[a-z\d\x80-\uffff]/i.test(wanted));
  const recordSearch = (wanted) => { audience.hasPartialMatch ||= wanted !== audience.text && includes.call(audience.text, wanted); };

  // Texts are searched place by place, without asking whether to go on: two long ones would take hours.
  const COMPARISONS_MAX = 2 ** 31;
  for (const name of ['includes', 'indexOf', 'lastIndexOf', 'replace', 'replaceAll', 'split']) {
    const search = String.prototype[name];
    String.prototype[name] = function (wanted, ...rest) {
      if (typeof wanted === 'string' && wanted.length * this.length > COMPARISONS_MAX) {
        throw new RangeError('both texts are too long for ' + name);
      }
      if (audience !== null && !audience.names && this === audience.text && isSearch(name, wanted)) recordSearch(wanted);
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
  for (const name of called) {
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
  const accessed = words && [...words].filter((word) => /^[gs]et[A-Z]/.test(word)).map((word) => word[3].toLowerCase() + word.slice(4));
  const bean = (object) => {
    // Even an empty loop would create an iterator.
    if (accessed?.length === 0) return object;
    for (const name of accessed ?? Object.keys(object)) {
      if (!Object.hasOwn(object, name)) continue;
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

  // Replaces the audience in parsed attributes by a list. For all but searches, that has the methods of the text.
  const listAudience = (owner) => {
    for (const [key, value] of Object.entries(owner)) {
      if (value !== null && typeof value === 'object') listAudience(value);
      if (value !== audience.text || !audience.names.includes(key)) continue;
      const methods = Object.getOwnPropertyNames(String.prototype).filter((name) => name !== 'length' && name !== 'constructor');
      const method = (name) => (...args) => {
        if (!isSearch(name, args[0])) return value[name](...args);
        recordSearch(args[0]);
        return List.of(value)[name](...args);
      };
      owner[key] = [value];
      define(owner[key], Object.fromEntries([...methods.map((name) => [name, method(name)]), ['toJSON', () => value]]));
    }
  };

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
  const INDEXED = {
    get(map, name, proxy) {
      const value = typeof name === 'string' ? map[READ](name) : undefined;
      if (name === 'hasOwnProperty') return (key) => map.containsKey(key);
      if (name === 'toJSON') return () => Object.fromEntries(entries(map));
      if (typeof map[name] !== 'function') return value;
      const method = (...args) => {
        // Spreading would create an iterator.
        const returned = apply(map[name], map, args);
        return returned === map ? proxy : returned;
      };
      if (!Array.isArray(value)) return value ?? method;
      // The client names parameters and headers: `?size=10` must not hide `size()`, nor the reverse.
      return new Proxy(method, {
        get: (_, key) => (typeof value[key] === 'function' ? value[key].bind(value) : value[key]),
      });
    },
    set: (map, name, value) => { map.put(name, value); return true; },
    deleteProperty: (map, name) => { map.remove(name); return true; },
    has: (map, name) => typeof name === 'string' && map.containsKey(name),
    ownKeys: (map) => map.keySet(),
    getOwnPropertyDescriptor: (map, name) =>
      (INDEXED.has(map, name) ? { value: map[READ](name), enumerable: true, writable: true, configurable: true } : undefined),
  };
  const indexed = (map) => new Proxy(map, INDEXED);

  // Gravitee's MultiValueMap: lists of values by name, in order.
  class Values extends JavaMap {
    #given;
    #built;
    #host;
    // The names whose lists may have changed. Without it, `#given` holds pairs instead of lists by name.
    #touched;
    // The names that were set or removed, so that nothing of the client's remains under them.
    #replaced;
    constructor(list, isGrouped) {
      super();
      this.#given = list;
      if (isGrouped === true) this.#touched = new Set();
    }
    // Most scripts use few of these maps, so each is built when it is first used.
    #lists() {
      if (this.#built) return this.#built;
      this.#built = new Map(this.#touched && this.#given);
      if (!this.#touched) for (const pair of this.#given) this.add(pair[0], pair[1]);
      this.#host = this.#built.get('host');
      return this.#built;
    }
    [READ](name) {
      const key = this.normal(name), list = this.#lists().get(key);
      if (list) this.#touched?.add(key);
      return list ? Object.setPrototypeOf(list, ValueList.prototype) : null;
    }
    normal(name) { return text(name); }
    kept(value) { return text(value); }
    getAll(name) { return ValueList.from(this[READ](name) ?? []); }
    getFirst(name) { return this.#lists().get(this.normal(name))?.[0] ?? null; }
    contains(name) { return this.containsKey(name); }
    containsKey(name) { return this.#lists().has(this.normal(name)); }
    names() { return this.keySet(); }
    keySet() { return ValueList.from(this.#lists().keys()); }
    add(name, value) {
      if (!Array.isArray(value)) this.#append(name, value);
      else for (const one of [...value]) this.#append(name, one);
      return this;
    }
    #append(name, value) {
      const lists = this.#lists(), key = this.normal(name), list = lists.get(key);
      this.#touched?.add(key);
      if (list) list.push(this.kept(value));
      else lists.set(key, [this.kept(value)]);
    }
    set(name, value) { return this.remove(name).add(name, value); }
    put(name, value) { const before = this[READ](name); this.set(name, value); return before; }
    remove(name) {
      const key = this.normal(name);
      this.#lists().delete(key);
      this.#touched?.add(key);
      (this.#replaced ??= new Set()).add(key);
      return this;
    }
    //#if setAll containsAllKeys ValueMap ValuesMap deeplyEquals iterator
    setAll(map) { for (const [name, value] of entries(map)) this.set(name, value); }
    containsAllKeys(names) { return names.every((name) => this.containsKey(name)); }
    toListValuesMap() { return indexed(new this.constructor(Values.pairs(this))); }
    toSingleValueMap() {
      const copy = new this.constructor(Values.pairs(this));
      const single = new JavaMap();
      define(single, { keySet: () => copy.keySet(), containsKey: (name) => copy.containsKey(name) });
      return indexed(Object.defineProperty(single, READ, { value: (name) => copy.getFirst(name), configurable: true }));
    }
    deeplyEquals(other) {
      const isSame = (name) => stringify(this.getAll(name)) === stringify(other.getAll(name));
      return this.size() === other.size() && this.keySet().every(isSame);
    }
    iterator() { return List.from(Values.pairs(this), (pair) => entry(...pair)).iterator(); }
    //#end
    static pairs(values) {
      const pairs = [];
      values.#lists().forEach((list, name) => list.forEach((value) => pairs.push([name, values.kept(value)])));
      return pairs;
    }
    static changes(values) {
      if (!values.#built) return null;
      const given = values.#given, pairs = Values.pairs(values);
      if (pairs.length !== given.length) return pairs;
      const isSame = (others) => pairs.every((pair, at) => pair[0] === others[at][0] && pair[1] === others[at][1]);
      // The given pairs may have another order or letter case.
      return isSame(given) || isSame(Values.pairs(new values.constructor(given))) ? null : pairs;
    }
    // Returns the values of each name that may have changed; a removed name has none.
    static patches(values) {
      const patches = [];
      values.#touched.forEach((name) => {
        const list = [];
        values.#built.get(name)?.forEach((value) => list.push(values.kept(value)));
        patches.push([name, list, values.#replaced?.has(name) === true]);
      });
      return patches;
    }
    static replaced(values) { return values.#replaced && [...values.#replaced]; }
    // The client's `Host` reaches the endpoint only if a policy sets it, which replaces its list.
    static isHostSet(values) { return values.#built?.get('host') !== values.#host; }
  }
  class Headers extends Values {
    normal(name) { return text(name).toLowerCase(); }
    get(name) { return this.getFirst(name); }
    add(name, value) { return super.add(name, Array.isArray(value) ? value.filter((it) => textOrNull(it) !== null) : value ?? []); }
    keySet() { return HeaderNames.from(super.keySet()); }
  }

  class Parameters extends Values {
    // One without `=` has no value.
    kept(value) { return textOrNull(value); }
  }

  const PREFIX = 'gravitee.attribute.';
  class Attributes extends JavaMap {
    #values;
    #metadata;
    #before = Object.create(null);
    constructor(values, metadata) {
      super();
      this.#values = Object.assign(Object.create(null), collections(values));
      this.#metadata = metadata;
      for (const name of Object.keys(values)) this.#before[name] = stringify(values[name]);
    }
    [READ](name) {
      for (const known of [name, PREFIX + name]) if (known in this.#values) return this.#values[known];
      const short = name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name;
      return Object.hasOwn(this.#metadata, short) ? this.#metadata[short] : null;
    }
    containsKey(name) { return this[READ](name) !== null; }
    keySet() { return ValueList.from(Object.keys(this.#values)); }
    put(name, value) { const old = this[READ](name); this.set(name, value); return old; }
    set(name, value) { this.#values[name] = value; }
    remove(name) { const old = this[READ](name); Attributes.remove(this, name); return old; }
    static remove(attributes, name) { delete attributes.#values[name]; }
    static changed(attributes) {
      const changed = Object.create(null);
      for (const name of Object.keys(attributes.#values)) {
        const now = stringify(attributes.#values[name]);
        if (now !== undefined && now !== attributes.#before[name]) changed[name] = parse(now);
      }
      return changed;
    }
    static removed(attributes) { return Object.keys(attributes.#before).filter((name) => !(name in attributes.#values)); }
  }
  const contextOf = (attributes, data) => Object.assign(bean({
    attributes: indexed(attributes),
    properties: collections(data.properties ?? {}),
    dictionaries: collections(data.dictionaries ?? {}),
  }), {
    attribute: (name, ...value) => (value.length ? attributes.set(name, value[0]) : attributes[READ](name)),
    getAttribute: (name) => attributes[READ](name),
    setAttribute: (name, value) => attributes.set(name, value),
    removeAttribute: (name) => Attributes.remove(attributes, name),
  });

  defineJavaMethods(host, define, List);

  const State = { SUCCESS: 'SUCCESS', FAILURE: 'FAILURE' };
  define(State, { values: () => Object.keys(State), valueOf: (name) => State[name] });
  Object.freeze(State);
  const ignore = () => {};
  Object.assign(globalThis, {
    State,
    PolicyResult: { State },
    print: ignore,
    console: { log: ignore, info: ignore, warn: ignore, error: ignore, debug: ignore },
  });

  // Replaces a list by its map, and returns what collects the changes. A script that does not name the list lacks it.
  const mapped = (owner, name, Class) => {
    if (owner[name] === undefined) return null;
    const values = new Class(owner[name], Class === Headers);
    owner[name] = indexed(values);
    return values;
  };

  const begin = (input, requestBody, responseBody) => {
    const data = parse(input);
    audience = data.audience ?? null;
    if (audience?.names) listAudience([data.attributes, data.message?.attributes]);
    const requestHeaders = mapped(data.request, 'headers', Headers);
    const responseHeaders = mapped(data.response, 'headers', Headers);
    const parameters = mapped(data.request, 'parameters', Parameters);
    mapped(data.request, 'pathParameters', Parameters);
    const status = data.response.status;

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
    const metrics = data.metrics ? bean(Object.setPrototypeOf(collections(data.metrics), Object.prototype)) : null;
    const metricsBefore = metrics && stringify(metrics.customMetrics);
    if (metrics) metrics.addCustomMetric = (name, value) => { metrics.customMetrics[name] = text(value); };
    data.request.content = requestBody ?? null;
    data.request.sslSession = sslSession;
    data.request.metrics = metrics;
    data.response.content = responseBody ?? null;
    const request = bean(data.request), response = bean(data.response);
    const result = bean({ state: State.SUCCESS, code: 500, error: null, key: null, contentType: null });
    const attributes = isNamed('context') ? new Attributes(data.attributes, data.metadata) : null;
    const globals = { request, response, result, context: attributes && contextOf(attributes, data) };

    let messageChanges = null;
    //#if message
    // Brokers keep the case of names, so a header keeps the spelling that it first had.
    const spellings = new Map(data.message?.headers.map(([name]) => [name.toLowerCase(), name]).reverse());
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
      globals.message = Object.assign(bean(Object.assign(data.message, { headers: indexed(headers) })), {
        attribute, getAttribute: attribute, setAttribute: attribute, removeAttribute: (name) => own.remove(name),
      });
      messageChanges = () => ({
        headers: Values.changes(headers)?.map(([name, value]) => [spellings.get(name), value]),
        replacedHeaders: Values.replaced(headers),
        content: data.message.content === content ? null : textOrNull(data.message.content),
        attributes: own,
      });
    }
    //#end

    // Calls of `httpClient`, each with a function that waits for it.
    const calls = [];
    //#if httpClient Request(
    if (words === null) {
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
      Object.assign(globals, { Request, httpClient: { get: send, send } });
    }
    //#end

    // Runs the callback of the next call, which may add calls and jobs. Returns whether there was a call.
    let completed = 0;
    const completeCall = () => completed < calls.length && Boolean(calls[completed++].wait());

    // `readResult` returns what the name `result` means at the end of the script, which may have assigned or declared it.
    const collect = (value, readResult) => {
      //#if .FAILURE State[ State.valueOf
      const own = readResult();
      if (own?.state === State.FAILURE) Object.assign(result, own, { state: own.state });
      //#end
      const valueText = textOrNull(value), changes = { __proto__: null };
      if (text(result.state) === State.FAILURE) {
        changes.isFailed = true;
        changes.code = Number(result.code) | 0;
        for (const name of ['error', 'key', 'contentType']) changes[name] = textOrNull(result[name]);
      } else if (text(result.state) !== State.SUCCESS) {
        throw new TypeError('result.state is neither State.SUCCESS nor State.FAILURE');
      }
      if (requestHeaders) {
        changes.isHostSet = Values.isHostSet(requestHeaders);
        changes.requestHeaders = Values.patches(requestHeaders);
      }
      if (responseHeaders) changes.responseHeaders = Values.patches(responseHeaders);
      if (parameters) {
        changes.parameters = Values.changes(parameters);
        changes.replacedParameters = Values.replaced(parameters);
      }
      if (response.status !== status) changes.status = Number(response.status) | 0;
      if (attributes) {
        changes.attributes = Attributes.changed(attributes);
        changes.removed = Attributes.removed(attributes);
      }
      if (audience?.hasPartialMatch) changes.hasPartialAudienceMatch = true;
      if (messageChanges) changes.message = messageChanges();
      if (metrics && stringify(metrics.customMetrics) !== metricsBefore) changes.metrics = metrics.customMetrics;
      return [stringify(changes), valueText];
    };
    // Replaces an exception by no changes, in a run with a list of audiences whose result does not count.
    const recover = () => (audience?.names && !audience.hasPartialMatch ? ['{}', null] : null);
    return { globals, completeCall, collect, recover };
  };

  // A run can reach these classes, although they are no globals.
  return { begin, classes: [HeaderNames, Headers, Parameters, Attributes] };
})
