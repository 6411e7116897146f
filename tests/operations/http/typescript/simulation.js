// Runs the client's runtime against a model of the server, under random faults and in virtual time.
// `AKT_SEED` repeats one run.

import assert from "node:assert/strict";
import { createClient } from "./runtime.js";

const SEEDS = 100;
/** The time within which a view is current after a fault, or known to be stale during one. */
const BOUND = 10_000;
const STEP = 250;
const FAULTS = ["down", "silent", "expired", "token-throws", "token-hangs", "old-node", "old-host", "unreachable", "overloaded"];
const route = (method, mode, repeat) => ({ method, property: method, mode, repeat, verb: "POST", timeout: 8000, input: "json", output: "json", error: null });
const routes = [route("view", "view", "always"), route("add", "call", "with-key")];
const schema = { hasWebSocket: true, messages: [], kinds: [{ name: "Room", property: "Room", routes }] };

class Clock {
  now = 0;
  timers = new Set();

  constructor() {
    Date.now = () => this.now;
    globalThis.clearTimeout = (timer) => this.timers.delete(timer);
    globalThis.setTimeout = (run, delay) => {
      const timer = { run, due: this.now + delay };
      this.timers.add(timer);
      return timer;
    };
  }

  async advance(millis) {
    const end = this.now + millis;
    for (;;) {
      const next = [...this.timers].reduce((first, timer) => (timer.due < first.due ? timer : first), { due: end });
      this.now = next.due;
      if (!this.timers.delete(next)) return;
      next.run();
      await new Promise(setImmediate);
    }
  }
}

/** Both ends of a connection. */
class FakeSocket {
  static OPEN = 1;
  static world;
  world = FakeSocket.world;
  latency = 5 + 100 * Math.random();
  /** The server runs an earlier version of the application, which lacks the view. */
  isOld = this.world.faults.has("old-node");
  isLost = this.world.faults.has("silent");
  views = new Map();
  unacknowledged = 0;

  constructor() {
    this.world.sockets.add(this);
    this.world.connections++;
    if (this.world.faults.has("down")) this.end(1006);
    else this.transmit(() => {
      this.readyState = 1;
      this.onopen();
    });
  }

  transmit(arrive) {
    setTimeout(() => this.isLost || arrive(), this.latency);
  }

  send(text) {
    this.transmit(() => this.world.sockets.has(this) && this.handle(JSON.parse(text)));
  }

  close() {
    this.readyState = 3;
    this.isLost = true;
    this.world.sockets.delete(this);
  }

  end(code) {
    this.world.sockets.delete(this);
    this.transmit(() => this.onclose({ code }));
  }

  reply(message) {
    const data = JSON.stringify(message);
    this.unacknowledged += Buffer.byteLength(data);
    this.transmit(() => this.onmessage({ data }));
  }

  handle({ type, id, ...message }) {
    const { faults, keys } = this.world;
    const refuse = (code, status, incompatible) => this.reply({ type: "error", id, problem: { type: `urn:akt:${code}`, title: code, status, incompatible } });
    if (type === "hello") {
      if (faults.has("expired") || message.authorization !== `Bearer ${this.world.token}`) return this.end(4401);
      assert.equal(message.protocol, 2);
      this.reply({ type: "ready", protocol: 2, outdated: this.isOld });
    } else if (type === "ack") {
      this.unacknowledged -= message.bytes;
      assert(this.unacknowledged >= 0);
    } else if (type === "ping") this.reply({ type: "pong" });
    else if (type === "cancel") this.views.delete(id);
    else if (faults.has("overloaded")) refuse("overloaded", 503);
    else if (faults.has("unreachable")) refuse("not-delivered", 503);
    else if (type === "call") {
      if (!keys.has(message.idempotency_key)) keys.set(message.idempotency_key, ++this.world.count);
      this.publish();
      this.reply({ type: "result", id, value: keys.get(message.idempotency_key) });
    } else if (this.isOld) refuse("not-found", 404);
    else if (faults.has("old-host")) refuse("internal", 500, true);
    else {
      this.views.set(id, { isStale: false });
      this.reply({ type: "subscribed", id });
    }
  }

  publish() {
    const count = this.world.count;
    const isStale = this.world.faults.has("unreachable") || this.unacknowledged >= 65_536;
    for (const [id, view] of this.views) {
      if (!isStale && view.count !== count) {
        const isPatch = view.count !== undefined && Math.random() < 0.8;
        const body = isPatch ? { patch: [{ op: "replace", path: "/count", value: count }] } : { value: { count, text: "é".repeat(1000) } };
        this.reply({ type: "item", id, ...body });
        view.count = count;
      }
      if (view.isStale !== isStale) this.reply({ type: isStale ? "stale" : "current", id });
      view.isStale = isStale;
    }
  }
}

class World {
  faults = new Set();
  sockets = new Set();
  keys = new Map();
  connections = 0;
  count = 0;
  token = 1;
  cachedToken = 1;

  toggle(fault) {
    const begins = !this.faults.delete(fault);
    if (begins) this.faults.add(fault);
    if (begins && fault === "expired") this.token++;
    for (const socket of this.sockets) {
      if (fault === "old-node" || (begins && fault === "down")) socket.end(1001);
      else if (begins && fault === "expired") socket.end(4401);
      else if (begins && fault === "silent") socket.isLost = true;
    }
  }

  async getToken() {
    if (this.faults.has("token-throws")) throw new Error("the identity provider is down");
    if (this.faults.has("token-hangs")) await new Promise(() => {});
    return String(this.cachedToken);
  }
}

function seedRandom(seed) {
  let state = Math.imul(seed, 0x9e3779b1);
  Math.random = () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
}

async function run(history) {
  const clock = new Clock();
  const world = (FakeSocket.world = new World());
  const api = createClient(schema, { url: "http://127.0.0.1/", token: () => world.getToken(), onTokenRefused: () => (world.cachedToken = world.token) });
  const room = api.Room("a");
  const stores = [1, 2].map((page) => room.view.store({ page }));
  const stops = stores.map((store) => store.subscribe(() => {}));
  const lacking = (count) => stores.map((store) => store.getSnapshot()).filter(({ value, isStale }) => !isStale && value.count < count);
  const counts = [];
  let calls = 0;
  let unreadWrites = 0;
  const pass = async (millis) => {
    for (let passed = 0; passed < millis; passed += STEP) {
      counts.push(++world.count);
      world.sockets.forEach((socket) => socket.publish());
      if (Math.random() < 0.05) {
        calls++;
        room.add().then((count) => (unreadWrites += lacking(count).length), () => {});
      }
      await clock.advance(STEP);
      assert.deepEqual(lacking(counts.at(-BOUND / STEP)), [], "a view is stale without knowing it");
    }
  };
  for (let round = 0; round < 4; round++) {
    do {
      const fault = FAULTS[Math.floor(Math.random() * FAULTS.length)];
      history.push(`${clock.now} ms: ${fault}`);
      world.toggle(fault);
      await pass(45_000 * Math.random() ** 3);
    } while (Math.random() < 0.7);
    history.push(`${clock.now} ms: all faults end`);
    world.faults.forEach((fault) => world.toggle(fault));
    const count = world.count;
    await pass(BOUND);
    for (const { value, error, isStale } of stores.map((store) => store.getSnapshot())) {
      assert(!isStale && !error && value.count > count, "a view has not recovered");
    }
    assert.deepEqual([...world.sockets].map((socket) => socket.views.size), [stores.length]);
  }
  assert.equal(unreadWrites, 0);
  assert(world.keys.size <= calls, "a call ran twice");
  assert(world.connections < clock.now / 1000, "the client does not back off");
  stops.forEach((stop) => stop());
  api.close();
  await clock.advance(STEP);
  assert.equal(clock.timers.size, 0);
}

globalThis.WebSocket = FakeSocket;
console.error = () => {};
const seeds = process.env.AKT_SEED ? [Number(process.env.AKT_SEED)] : Array.from({ length: SEEDS }, (_, seed) => seed);
console.log(`seeds ${seeds[0]} to ${seeds.at(-1)}`);
for (const seed of seeds) {
  const history = [];
  seedRandom(seed);
  await run(history).catch((error) => {
    console.log(`AKT_SEED=${seed}: ${error.message}\n  ${history.join("\n  ")}`);
    process.exitCode = 1;
  });
}
