// SPDX-License-Identifier: Apache-2.0
// What all of the page is made of. Text enters it only as text nodes and attribute values.

export const HEALTHS = ["failing", "unsettled", "active", "inactive"];
export const ROWS_MAX = 100;

export const $ = id => document.getElementById(id);
export const number = n => n.toLocaleString("en");
export const plural = (n, word) => `${number(n)} ${word}${n === 1 ? "" : "s"}`;

export function element(tag, attributes, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value === undefined ? "" : value);
  node.append(...children.filter(Boolean));
  return node;
}

// Leaves nodes alone that have not changed, so that focus, selection and a click under way survive.
function merge(parent, children) {
  const nodes = children.filter(Boolean).map(child => (child instanceof Node ? child : new Text(child)));
  nodes.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(node);
    else if (old.cloneNode().isEqualNode(node.cloneNode())) merge(old, [...node.childNodes]);
    else old.replaceWith(node);
  });
  while (parent.childNodes.length > nodes.length) parent.lastChild.remove();
}

// What a button stands for, however it looks and wherever it is.
const meaning = button => JSON.stringify([button.id, button.dataset]);

// Gives the focus to the successor of a button that was replaced: the same one, or one for the same unit, preferably in `parent`.
export function refocus(former, parent = document) {
  const buttons = [...parent.querySelectorAll("button"), ...document.querySelectorAll("button")].filter(button => button.checkVisibility());
  const isAlike = button => meaning(button) === meaning(former);
  const isOfUnit = button => former.dataset.unit && button.dataset.unit === former.dataset.unit;
  const near = buttons.filter(button => parent.contains(button));
  const successor = near.find(isAlike) ?? near.find(isOfUnit) ?? buttons.find(isAlike) ?? buttons.find(isOfUnit) ?? near[0] ?? $("headline");
  successor.focus({ preventScroll: true });
}

export function fill(parent, children) {
  const focused = document.activeElement;
  merge(parent, children);
  if (!focused.isConnected && focused.matches("button")) refocus(focused, parent);
}

export async function get(path, parameters, signal) {
  const headers = { "Fleet-Token": location.hash.slice(1) };
  const reply = await fetch(`${path}?${new URLSearchParams(parameters)}`, { headers, signal }).catch(() => {
    throw new Error("fleetctl ui has ended. Start it again, and open the address that it prints.");
  });
  const text = await reply.text();
  if (!reply.ok) throw Object.assign(new Error(text), { isFinal: reply.status === 404 });
  return text;
}

export const note = (text, tag = "p") => element(tag, { class: "note" }, text);

// With the day, unless it is today.
export function clock(ms, hasSeconds = true) {
  const date = new Date(ms);
  const day = date.toDateString() === new Date().toDateString() ? "" : `${date.toLocaleDateString("en", { month: "short", day: "numeric" })} `;
  return day + date.toTimeString().slice(0, hasSeconds ? 8 : 5);
}

export const time = (ms, otherwise) => (ms ? element("time", { title: new Date(ms).toLocaleString() }, clock(ms)) : element("time", {}, otherwise));
