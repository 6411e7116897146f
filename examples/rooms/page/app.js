// Users' text reaches the page only through `textContent`, so it is never parsed as HTML.
import { connect, createOutbox } from "/api/client.js";

/** @typedef {{ position: bigint, author: string, text: string, is_answer: boolean }} Post */
/** @typedef {{ room: string, text: string, isQuestion: boolean }} Outgoing */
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
const DEFAULT_ROOM = "general";
/** @type {Record<string, string>} */
const MESSAGES = {
  AssistantBusy: "The assistant is still answering. Wait, or stop it.",
  InvalidInput: "The text is empty or too long.",
  NoCredits: "You have no credits left.",
  NoSuchRoom: "This room does not exist.",
  NotAllowed: "You are not allowed to do that.",
  "not-delivered": "The server cannot be reached.",
  "outcome-unknown": "The server did not reply.",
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
  const cause = error.code ?? error.message;
  $("#notice").textContent = MESSAGES[cause] ?? error.message;
  $("#notice").dataset.cause = cause;
}

/** @param {...string} causes They have ended, so their notice is out of date. */
function clearNotice(...causes) {
  if (causes.includes($("#notice").dataset.cause ?? "")) $("#notice").textContent = "";
}

/** @type {(room: string) => string} Where the tab keeps the text that the user is writing in a room. */
const textKey = (room) => `text:${user}:${room}`;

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

/**
 * @param {{ key: string, value: Outgoing, hasFailed: boolean }} entry
 * @returns {HTMLElement}
 */
function renderUnsent({ key, value, hasFailed }) {
  const article = renderPost({ author: user, text: value.text, is_answer: false });
  if (!hasFailed) {
    article.querySelector("strong")?.after(element("small", { textContent: " Sending…" }));
    return article;
  }
  const actions = element("footer", { textContent: "Not sent" });
  actions.append(
    element("button", { className: "retry", textContent: "Retry", onclick: () => outbox.retry(key) }),
    element("button", { className: "discard", textContent: "Discard", onclick: () => outbox.discard(key) }));
  article.classList.add("failed");
  article.lastElementChild?.append(actions);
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
  closing = new AbortController();

  /** @param {string} id */
  constructor(id) {
    this.id = id;
    this.room = api.Room(id);
  }

  /** @returns {Promise<void>} */
  async join() {
    // These calls wait for the end of any outage, unless the user leaves the room.
    const options = { timeout: Infinity, signal: this.closing.signal };
    if (!(await this.room.join({}, options)).ok) {
      // The store may be new, so its first visitor creates the default room. If the room exists, this is refused.
      await api.Room(DEFAULT_ROOM).create({ name: DEFAULT_ROOM }, options).catch(() => null);
      listRooms();
      throwIfRefused(await this.room.join({}, options));
    }
    this.closing.signal.throwIfAborted();
    /** @param {{ code: string, message: string }} error */
    const onError = (error) => {
      // The server may have lost its store. Only a refusal to join means that the user was removed.
      if (error.code === "forbidden") openRoom();
      else this.fail(error);
    };
    this.subscriptions.push(
      this.room.onDraft(this.showDraft.bind(this), { onError }),
      this.room.overview.watch({}, this.show.bind(this), { onError, onStale: showStaleness }));
  }

  /** @returns {void} */
  open() {
    Object.assign($("#connection"), { textContent: "Connecting…", className: "" });
    $("#text").value = sessionStorage.getItem(textKey(this.id)) ?? "";
    this.showUnsent();
    this.join().catch(this.fail.bind(this));
  }

  /** @returns {void} */
  showUnsent() {
    this.subscriptions.push(outbox.subscribe((entries) =>
      $("#pending").replaceChildren(...entries.filter(({ value }) => value.room === this.id).map(renderUnsent))));
  }

  /** @param {{ code?: string, message: string }} error */
  fail(error) {
    if (this.closing.signal.aborted) return;
    this.close();
    // The user can still copy what they have written.
    this.showUnsent();
    report(error);
  }

  /** @returns {void} */
  close() {
    this.closing.abort();
    for (const unsubscribe of this.subscriptions.splice(0)) unsubscribe();
    for (const selector of ["#title", "#connection", "#posts", "#pending", "#members", "#notice"]) $(selector).replaceChildren();
    for (const selector of ["#compose", "#draft", "#older"]) $(selector).hidden = true;
    for (const selector of ["#scroll", "#members"]) $(selector).classList.remove("stale");
  }

  /** @param {Overview} overview */
  show(overview) {
    $("#title").textContent = overview.name;
    $("#compose").hidden = false;
    $("#members").replaceChildren(...overview.members.map((member) => this.renderMember(member, overview)));
    $("#draft strong").textContent = overview.assistant;
    this.question = overview.question;
    if (overview.question === null) clearNotice("AssistantBusy");
    const hasBroadcast = this.draft?.question === overview.question;
    this.showDraft(hasBroadcast ? this.draft : { question: overview.question ?? -1n, text: overview.draft });

    // Start from the latest page if the list does not continue in it: posts were missed, or the store was replaced.
    const last = this.posts.at(-1);
    if (!overview.posts.some(({ position, text }) => position === last?.position && text === last.text)) {
      this.posts = [];
      $("#posts").replaceChildren();
    }
    const added = overview.posts.filter((post) => post.position > (this.posts.at(-1)?.position ?? -1n));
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
    if (this.closing.signal.aborted || this.posts[0] !== first) return;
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
      const onclick = () => confirm(`Remove ${member} from this room? They cannot join it again.`) &&
        this.room.remove({ member }).then(throwIfRefused).catch(report);
      item.append(element("button", { textContent: "Remove", onclick }));
    }
    return item;
  }
}

/**
 * All attempts share the idempotency key in `options`, so a post appears once, and a question is charged once.
 * @param {Outgoing} outgoing
 * @param {object} options
 * @returns {Promise<void>}
 */
async function send({ room, text, isQuestion }, options) {
  const patient = { ...options, timeout: RETRY_MS };
  const result = await (isQuestion ? api.post(`rooms/${encodeURIComponent(room)}/ask`, text, patient) : api.Room(room).post({ text }, patient));
  if (result.ok) return;
  // A retry would get the same refusal, so the text returns to the input.
  const restored = `${text} ${sessionStorage.getItem(textKey(room)) ?? ""}`.trim();
  sessionStorage.setItem(textKey(room), restored);
  if (room === current.id) $("#text").value = restored;
  report(new Error(result.error));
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

/** @returns {void} */
function openRoom() {
  current?.close();
  current = new OpenRoom(new URLSearchParams(location.hash.slice(1)).get("room") || DEFAULT_ROOM);
  current.open();
  listRooms();
}

/** @param {boolean} isStale The room can be unreachable even while the page is connected. */
function showStaleness(isStale) {
  $("#connection").textContent = isStale ? "Out of date. Reconnecting…" : "Live";
  $("#connection").classList.toggle("online", !isStale);
  for (const selector of ["#scroll", "#members"]) $(selector).classList.toggle("stale", isStale);
  if (isStale) return;
  clearNotice("not-delivered", "outcome-unknown");
  listRooms();
}

/** @param {{ value?: number, error?: Error, isStale: boolean }} snapshot */
function showCredits({ value, error, isStale }) {
  $("#credits").textContent = value === 1 ? "1 credit" : `${value ?? "…"} credits`;
  $("#credits").classList.toggle("stale", isStale);
  if (error) report({ code: "wallet", message: error.message });
  else clearNotice("wallet", ...(value ? ["NoCredits"] : []));
}

/** @type {OpenRoom} */
let current;
const user = await signIn();
const api = connect({ url: "/api", token: user });
const outbox = createOutbox(sessionStorage, `outbox:${user}`, send);
api.Wallet(user).credits.store({}).subscribe(showCredits);

onSubmit("#create", async () => {
  const id = randomId();
  throwIfRefused(await api.Room(id).create({ name: $("#new-room").value }));
  $("#new-room").value = "";
  location.hash = `room=${id}`;
});
onSubmit("#compose", async (event) => {
  outbox.add({ room: current.id, text: $("#text").value, isQuestion: event.submitter === $("#ask") });
  sessionStorage.removeItem(textKey(current.id));
  $("#text").value = "";
  $("#text").focus();
  $("#scroll").scrollTop = 0;
});
$("#text").oninput = () => {
  sessionStorage.setItem(textKey(current.id), $("#text").value);
  clearNotice("InvalidInput");
};
$("#new-room").oninput = () => clearNotice("InvalidInput", "taken");
$("#older").onclick = () => current.showOlder().catch(report);
$("#stop").onclick = () => current.room.stop_answer({ question: current.question }).catch(report);
addEventListener("hashchange", openRoom);
setInterval(listRooms, LIST_INTERVAL_MS);
openRoom();
