// Users' text reaches the page only through `textContent`, so it is never parsed as HTML.
import { connect } from "/api/client.js";

/** @typedef {{ position: bigint, author: string, text: string, is_answer: boolean }} Post */
/** @typedef {{ question: bigint, text: string }} Draft */
/**
 * @typedef {object} Overview
 * @property {string | null} name
 * @property {string} owner
 * @property {string[]} members
 * @property {string[]} online
 * @property {Post[]} posts
 * @property {bigint | null} question
 * @property {string} assistant
 * @property {string} draft
 */

const RETRY_MS = 120_000;
const LIST_INTERVAL_MS = 5000;
/** @type {Record<string, string>} */
const MESSAGES = {
  AssistantBusy: "The assistant is still answering. Wait, or stop it.",
  InvalidInput: "The text is empty or too long.",
  NoCredits: "You have no credits left.",
  NoSuchRoom: "This room does not exist.",
  NotAllowed: "You are not allowed to do that.",
  forbidden: "You were removed from this room.",
  taken: "Another room has this name.",
};

/** @type {(selector: string) => HTMLInputElement} */
const $ = (selector) => /** @type {HTMLInputElement} */ (document.querySelector(selector));

/** @type {(tag: string, properties?: object) => HTMLElement} */
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);

/** @type {() => string} */
const randomId = () => Array.from(crypto.getRandomValues(new BigUint64Array(2)), (part) => part.toString(36)).join("");

/** @param {{ code?: string, message: string }} error */
function report(error) {
  $("#notice").textContent = MESSAGES[error.code ?? error.message] ?? error.message;
}

/** @param {{ ok: boolean, error?: string }} result */
function throwIfRefused(result) {
  if (!result.ok) throw new Error(result.error);
}

/**
 * @param {string} selector
 * @param {(event: SubmitEvent) => Promise<void>} action
 */
function onSubmit(selector, action) {
  $(selector).onsubmit = (event) => {
    event.preventDefault();
    $("#notice").textContent = "";
    action(event).catch(report);
  };
}

/**
 * @param {Omit<Post, "position">} post
 * @returns {HTMLElement}
 */
function renderPost({ author, text, is_answer }) {
  const initial = is_answer ? "✦" : author[0].toUpperCase();
  const avatar = element("span", { className: "avatar", textContent: initial, ariaHidden: "true" });
  const hue = [...author].reduce((sum, letter) => sum + letter.charCodeAt(0) * 43, 0);
  avatar.style.setProperty("--hue", String(hue % 360));
  const body = element("div");
  body.append(element("strong", { textContent: author }), element("p", { textContent: text }));
  const article = element("article", { className: is_answer ? "assistant" : "" });
  article.append(avatar, body);
  return article;
}

/** The room that is on screen. */
class OpenRoom {
  /** @type {Post[]} Consecutive posts, oldest first. */
  posts = [];
  /** @type {bigint | null} */
  question = null;
  /** @type {Draft | null} */
  draft = null;
  /** @type {(() => void)[]} */
  subscriptions = [];
  /** @type {Promise<unknown>} */
  lastSend = Promise.resolve();
  isClosed = false;

  /** @param {string} id */
  constructor(id) {
    this.id = id;
    this.room = api.Room(id);
  }

  /** @returns {Promise<void>} */
  async join() {
    throwIfRefused(await this.room.join({}));
    if (this.isClosed) return;
    /** @param {Error} error */
    const onError = (error) => {
      this.close();
      report(error);
    };
    this.subscriptions = [
      this.room.onDraft(this.showDraft.bind(this), { onError }),
      this.room.overview.watch({}, this.show.bind(this), { onError, onStale: showStaleness }),
    ];
  }

  /** @returns {void} */
  close() {
    this.isClosed = true;
    for (const unsubscribe of this.subscriptions.splice(0)) unsubscribe();
    for (const selector of ["#title", "#connection", "#posts", "#pending", "#members", "#notice"]) $(selector).replaceChildren();
    for (const selector of ["#compose", "#draft", "#older"]) $(selector).hidden = true;
  }

  /** @param {Overview} overview */
  show(overview) {
    $("#title").textContent = overview.name;
    $("#compose").hidden = false;
    $("#members").replaceChildren(...overview.members.map((member) => this.renderMember(member, overview)));
    $("#draft strong").textContent = overview.assistant;
    this.question = overview.question;
    const hasBroadcast = this.draft?.question === overview.question;
    this.showDraft(hasBroadcast ? this.draft : { question: overview.question ?? -1n, text: overview.draft });

    const last = this.posts.at(-1)?.position ?? -1n;
    const added = overview.posts.filter((post) => post.position > last);
    // After more than a page was missed, start from the latest page, so that the list has no gap.
    if (added[0]?.position > last + 1n) {
      this.posts = [];
      $("#posts").replaceChildren();
    }
    this.posts.push(...added);
    $("#posts").append(...added.map(renderPost));
    $("#older").hidden = !this.posts[0]?.position;
  }

  /** @param {Draft | null} draft It can arrive before the overview that has its question. */
  showDraft(draft) {
    this.draft = draft;
    $("#draft").hidden = this.question === null;
    $("#ask").disabled = this.question !== null;
    $("#draft-text").textContent = draft?.question === this.question ? draft.text : "";
  }

  /** @returns {Promise<void>} */
  async showOlder() {
    const first = this.posts[0];
    const older = await this.room.history({ before: first.position });
    if (this.isClosed || this.posts[0] !== first) return;
    this.posts.unshift(...older);
    $("#posts").prepend(...older.map(renderPost));
    $("#older").hidden = !this.posts[0].position;
  }

  /**
   * @param {string} member
   * @param {Overview} overview
   * @returns {HTMLElement}
   */
  renderMember(member, { owner, online }) {
    const status = online.includes(member) ? "online" : "offline";
    const item = element("li", { textContent: member, className: status, title: status });
    if (member === owner) {
      item.append(element("small", { textContent: "owner" }));
    } else if (user === owner) {
      const onclick = () => this.room.remove({ member }).then(throwIfRefused).catch(report);
      item.append(element("button", { textContent: "Remove", onclick }));
    }
    return item;
  }

  /**
   * @param {string} text
   * @param {boolean} isQuestion
   * @returns {Promise<void>}
   */
  send(text, isQuestion) {
    const pending = renderPost({ author: user, text, is_answer: false });
    $("#pending").append(pending);
    $("#scroll").scrollTop = 0;
    // The client retries either call with one idempotency key, so it posts and charges only once.
    const options = { timeout: RETRY_MS };
    const ask = () => api.post(`rooms/${encodeURIComponent(this.id)}/ask`, text, options);
    const post = () => this.room.post({ text }, options);
    // One at a time, so that a post cannot overtake one that is being retried.
    const sent = this.lastSend.then(isQuestion ? ask : post).then(throwIfRefused);
    this.lastSend = Promise.allSettled([sent]);
    return sent.finally(() => pending.remove());
  }
}

/** @returns {Promise<string>} */
async function signIn() {
  if (!sessionStorage.user) {
    $("#sign-in").hidden = false;
    $("#user").focus();
    await new Promise((resolve) => onSubmit("#sign-in", async (event) => resolve(event)));
    sessionStorage.user = $("#user").value;
  }
  $("#sign-in").hidden = true;
  $("#app").hidden = false;
  $("#me").textContent = sessionStorage.user;
  return sessionStorage.user;
}

/**
 * Polls, because an index cannot be watched. A failure keeps the previous list.
 * @returns {Promise<void>}
 */
async function listRooms() {
  const response = await fetch("/api/rooms").catch(() => null);
  const rooms = response?.ok && (await response.json().catch(() => null));
  if (!rooms) return;
  const list = element("div", { id: "rooms" });
  for (const [name, id] of Object.entries(rooms)) {
    const href = `#${new URLSearchParams({ room: id })}`;
    list.append(element("a", { textContent: name, href, ariaCurrent: String(id === current.id) }));
  }
  if (!list.isEqualNode($("#rooms"))) $("#rooms").replaceWith(list);
}

/** @returns {Promise<void>} */
async function openRoom() {
  current?.close();
  const opened = new OpenRoom(new URLSearchParams(location.hash.slice(1)).get("room") || "general");
  current = opened;
  Object.assign($("#connection"), { textContent: "Connecting…", className: "" });
  // The first visitor creates the default room. Later ones are refused, and just join it.
  if (opened.id === "general") await opened.room.create({ name: "general" }).catch(report);
  await Promise.all([opened.join().catch(report), listRooms()]);
}

/** @param {boolean} isStale The room can be unreachable even while the page is connected. */
function showStaleness(isStale) {
  $("#connection").textContent = isStale ? "Out of date. Reconnecting…" : "Live";
  $("#connection").classList.toggle("online", !isStale);
  for (const selector of ["#scroll", "#members"]) $(selector).classList.toggle("stale", isStale);
}

/** @param {{ value?: number, error?: Error, isStale: boolean }} snapshot */
function showCredits({ value, error, isStale }) {
  $("#credits").textContent = value === 1 ? "1 credit" : `${value ?? "…"} credits`;
  $("#credits").classList.toggle("stale", isStale);
  if (error) report(error);
}

/** @type {OpenRoom} */
let current;
const user = await signIn();
const api = connect({ url: "/api", token: user });
api.Wallet(user).credits.store({}).subscribe(showCredits);

onSubmit("#create", async () => {
  const id = randomId();
  throwIfRefused(await api.Room(id).create({ name: $("#new-room").value }));
  $("#new-room").value = "";
  location.hash = `room=${id}`;
});
onSubmit("#compose", async (event) => {
  const text = $("#text").value;
  $("#text").value = "";
  $("#text").focus();
  await current.send(text, event.submitter === $("#ask")).catch((error) => {
    $("#text").value ||= text;
    throw error;
  });
});
$("#older").onclick = () => current.showOlder().catch(report);
$("#stop").onclick = () => current.room.stop_answer({ question: current.question }).catch(report);
addEventListener("hashchange", openRoom);
setInterval(listRooms, LIST_INTERVAL_MS);
await openRoom();
