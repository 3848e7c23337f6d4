// SPDX-License-Identifier: Apache-2.0
// The timeline: the cluster's history as a chart with a row for each kind of event (timeline.c), and as a list.

import { $, HEALTHS, ROWS_MAX, clock, element, fill, get, note, number, plural, refocus, time } from "./parts.js";

const MINUTE_MS = 60 * 1000, HOUR_MS = 60 * MINUTE_MS;
const SPANS = [["1 hour", HOUR_MS], ["24 hours", 24 * HOUR_MS], ["7 days", 168 * HOUR_MS]];
const STEPS_MS = [1 / 6, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 180, 360, 480].map(minutes => minutes * MINUTE_MS);
const CELLS_MAX = 74, NARROW_CELLS_MAX = 26; // a finger needs wider cells
const CELLS_PER_LABEL = 12;
const LIST_SEEN_PX = 120; // with less of the list in the window, a pick scrolls to it
const SHORTEST_MS = 10 * MINUTE_MS;
const MANY = 3; // events in a cell of full colour
const RUN_MAX = 8, RUN_SHOWN = 3;
const ROWS = { failures: "Failures", requests: "Requests", moves: "Moves", machines: "Machines", states: "Starts, stops" };
const PACE_MS = 2000; // the least time between two reads...
const PACE_PER_EVENT_MS = 5; // ...which grows with their size
const RECORDED_WITHIN_MS = 3000; // a change is in the history by then
const QUIET_MS = 30 * 1000; // between two reads without news

const isNarrow = matchMedia("(max-width: 640px)"); // as in page.css

let overview = null;
let spanMs = SPANS[1][1];
let untilMs = 0; // 0 = the present
let picked = null; // the part of the chart that the list shows: row, fromMs, toMs
let nListed = ROWS_MAX;
let timeline = null; // the last reply to the present question
let trouble = ""; // why the last read has failed
const asked = { question: "", atMs: 0, isPending: false };
let changedMs = 0; // when there was news last

const question = () => JSON.stringify([overview.match, spanMs, untilMs]);
const endOf = event => event.lastMs || (event.row === "gap" ? Infinity : event.atMs);
const overlaps = (event, fromMs, toMs) => event.atMs < toMs && endOf(event) >= fromMs;
const isIn = (event, { row, fromMs, toMs }) => (event.row === row || event.row === "gap") && overlaps(event, fromMs, toMs);

// The events of a reply, if there is one, after the news that the history does not have yet.
export function withNews(reply, news) {
  return reply ? [...news.filter(item => item.revision > reply.recorded), ...reply.events] : news;
}

function eventItem(event, hasSubject) {
  const when = time(event.atMs, "earlier");
  const kind = `${event.health} ${event.row === "gap" ? "gap" : ""}`;
  if (!hasSubject) return element("li", { class: `spread ${kind}` }, element("span", { class: "mark" }, event.text), when);
  const subject = event.isOfUnit ? element("button", { class: "name mark", "data-unit": event.subject }, event.subject)
    : element("span", { class: "name mark" }, event.subject);
  return element("li", { class: kind }, element("div", { class: "spread" }, subject, when), element("p", { class: "why", title: event.text }, event.text));
}

function restItem({ nRest, prefix }) {
  return element("li", {}, element("button", { class: "faint", "data-match": prefix }, `and ${number(nRest)} more of ${prefix}…`));
}

export function eventList(events, hasSubjects, n = ROWS_MAX) {
  return events.length ? events.slice(0, n).map(event => (event.nRest ? restItem(event) : eventItem(event, hasSubjects))) : [note("No events.", "li")];
}

// Shortens long runs of events of one template, so that a rollout does not hide all else. A failure begins a run of its own.
function shortened(events) {
  const prefixOf = event => (event.isOfUnit ? event.subject.slice(0, event.subject.indexOf("@") + 1) : "");
  const runs = [];
  let key = "";
  for (const event of events) {
    const before = key;
    key = prefixOf(event) && prefixOf(event) + (event.health === "failing");
    if (!key || key !== before) runs.push([]);
    runs[runs.length - 1].push(event);
  }
  return runs.flatMap(run => (run.length > RUN_MAX ? [...run.slice(0, RUN_SHOWN), { nRest: run.length - RUN_SHOWN, prefix: prefixOf(run[0]) }] : run));
}

// The cells begin at round local times. They leave out the time before the history began, or that was not read.
function axis() {
  const toMs = untilMs || Math.max(Date.now(), ...timeline.events.map(event => event.lastMs || event.atMs));
  const fromMs = Math.min(Math.max(toMs - spanMs, timeline.firstMs, timeline.readBackToMs), toMs - SHORTEST_MS);
  const stepMs = STEPS_MS.find(ms => (toMs - fromMs) / ms < (isNarrow.matches ? NARROW_CELLS_MAX : CELLS_MAX));
  const zoneMs = -new Date(toMs).getTimezoneOffset() * MINUTE_MS;
  const cells = [];
  for (let i = Math.floor((fromMs + zoneMs) / stepMs); i * stepMs - zoneMs <= toMs; i++)
    cells.push({ fromMs: i * stepMs - zoneMs, toMs: (i + 1) * stepMs - zoneMs, hasLabel: i % CELLS_PER_LABEL === 0 });
  return cells;
}

function chartCell(row, events, gaps, { fromMs, toMs }) {
  const inside = events.filter(event => overlaps(event, fromMs, toMs));
  if (!inside.length)
    return element("span", gaps.some(gap => overlaps(gap, fromMs, toMs)) ? { class: "gap", title: "Events of this time are missing" } : {});
  const worst = HEALTHS.map(health => inside.find(event => event.health === health)).find(Boolean);
  const others = inside.length > 1 ? `, and ${plural(inside.length - 1, "other event")}` : "";
  return element("button", {
    class: `${worst.health} ${inside.length >= MANY || worst.health === "failing" ? "many" : ""}`,
    title: `${clock(worst.atMs)} ${worst.subject}: ${worst.text}${others}`,
    "aria-pressed": Boolean(picked) && picked.row === row && picked.fromMs === fromMs,
    "data-pick": JSON.stringify({ row, fromMs, toMs }),
    tabindex: -1, // Tab stops at the row's title, and the arrow keys lead on from there
  });
}

function drawChart() {
  const cells = axis();
  const inRow = row => timeline.events.filter(event => event.row === row);
  const gaps = inRow("gap");
  const rows = Object.entries(ROWS).flatMap(([row, title]) => {
    const events = inRow(row);
    const whole = JSON.stringify({ row, fromMs: 0, toMs: Number.MAX_SAFE_INTEGER });
    return [element("button", { class: "faint", "data-pick": whole, title: "List all of this row; the arrow keys lead to its cells" }, title),
      element("div", { class: "cells", "data-row": row }, ...cells.map(cell => chartCell(row, events, gaps, cell)))];
  });
  const label = (cell, i) => element("span", {}, cell.hasLabel && i < cells.length - CELLS_PER_LABEL / 3 && clock(cell.fromMs, false));
  const chip = (text, attributes) => element("button", { class: "chip", ...attributes }, text);

  fill($("chart"), [...rows, element("span", {}), element("div", { class: "cells axis faint" }, ...cells.map(label))]);
  fill($("chart-note"), [timeline.readBackToMs && `Only ${number(timeline.read)} events were read, back to ${clock(timeline.readBackToMs)}.`]);
  fill($("spans"), [
    timeline.readBackToMs && chip("Earlier", { "data-until": Math.min(timeline.readBackToMs, (untilMs || Infinity) - 1) }),
    untilMs && chip("Back to now", { "data-until": 0 }),
    ...SPANS.map(([text, ms]) => chip(text, { "data-span": ms, "aria-pressed": ms === spanMs }))]);
}

function listTitle() {
  if (!picked) return untilMs ? `Events until ${clock(untilMs)}` : "What changed last";
  return ROWS[picked.row] + (picked.fromMs ? ` from ${clock(picked.fromMs)}` : "");
}

function listNote() {
  if (timeline) return trouble ? `The timeline is out of date: ${trouble}` : timeline.warning;
  return trouble && `Only recent events are shown, without a timeline: ${trouble}`;
}

function drawList() {
  const all = withNews(timeline, untilMs ? [] : overview.news);
  const events = picked ? all.filter(event => isIn(event, picked)) : overview.match ? all : shortened(all);
  fill($("news-title"), [listTitle()]);
  fill($("news-note"), [listNote()]);
  fill($("news"), [...eventList(events, true, nListed),
    events.length > nListed && element("li", {}, element("button", { id: "more-events", class: "faint" }, `and ${number(events.length - nListed)} more`))]);
  $("unpick").hidden = !picked;
}

function draw() {
  $("timeline").hidden = !timeline || !(timeline.firstMs || timeline.read);
  if (timeline) drawChart();
  drawList();
}

async function read() {
  const isNew = asked.question !== question();
  Object.assign(asked, { question: question(), isPending: true });
  try {
    timeline = JSON.parse(await get("timeline", { match: overview.match, sinceMs: (untilMs || Date.now()) - spanMs, untilMs }));
    trouble = "";
  } catch (error) {
    if (isNew) timeline = picked = null;
    trouble = error.message;
  }
  Object.assign(asked, { atMs: performance.now(), isPending: false });
  draw();
}

function isDue() {
  const ageMs = performance.now() - asked.atMs;
  if (asked.isPending || !overview.isCurrent || document.hidden) return false;
  if (asked.question !== question()) return true;
  if (untilMs && !trouble) return false;
  return ageMs > (asked.atMs < changedMs + RECORDED_WITHIN_MS ? PACE_MS + PACE_PER_EVENT_MS * (timeline ? timeline.read : 0) : QUIET_MS);
}

// Call it with each answer of fleetctl.
export function updateTimeline(latest) {
  const before = overview;
  overview = latest;
  if (!before || before.newsEver !== latest.newsEver || before.isCurrent !== latest.isCurrent) changedMs = performance.now();
  if (before !== latest) drawList();
  if (isDue()) read();
}

// On a narrow screen, the list is below everything else.
function revealList() {
  const { top, bottom } = $("news").getBoundingClientRect();
  if (top > innerHeight - LIST_SEEN_PX || bottom < 0) $("news-title").scrollIntoView();
}

addEventListener("click", ({ target }) => {
  const { pick, span, until } = target.dataset;
  const former = picked;
  if (target.id === "more-events") nListed += ROWS_MAX;
  else if (pick || span || until || target.id === "unpick") {
    picked = pick && pick !== JSON.stringify(picked) ? JSON.parse(pick) : null;
    spanMs = Number(span || spanMs);
    untilMs = Number(until || untilMs);
    nListed = ROWS_MAX;
    $("news").scrollTop = 0;
  } else return;
  draw();
  if (pick && picked) revealList();
  if (target.id !== "unpick") return;
  refocus(element("button", { "data-pick": JSON.stringify(former) }), $("chart"));
  document.activeElement.scrollIntoView({ block: "nearest" });
});

$("chart").addEventListener("keydown", event => {
  const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!step || event.altKey || !event.target.dataset.pick) return;
  const cells = event.target.closest(".cells") ?? event.target.nextElementSibling;
  const stops = [cells.previousElementSibling, ...cells.querySelectorAll("button")];
  stops.at((stops.indexOf(event.target) + step) % stops.length).focus();
  event.preventDefault();
});

isNarrow.addEventListener("change", () => overview && draw());
