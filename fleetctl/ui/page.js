// SPDX-License-Identifier: Apache-2.0
// Draws what fleetctl has judged and sorted (data.c).

import { $, HEALTHS, ROWS_MAX, clock, element, fill, get, note, number, plural, refocus, time } from "./parts.js";
import { eventList, updateTimeline, withNews } from "./timeline.js";

const NAMED_UNITS_MAX = 24; // on a machine; more are drawn as dots
const NAMED_MACHINES_MAX = 16; // with more, all units are dots
const PROBLEMS_OF_GROUP_MAX = 3;
const RETRY_MS = 1000;
const LATE_MS = 5000;
const EXPLAIN_MS = 2000; // between two explanations of a unit that keeps changing

const sum = counts => HEALTHS.reduce((n, health) => n + counts[health], 0);

let shown = null; // the overview on the page, with its filter
let opened = null; // the unit in the dialog: name, machine, and the edition that it shows
let opener = null; // the element that had the focus before the dialog
let answeredMs = 0; // when fleetctl last answered
let nGroupRows = ROWS_MAX;
const openGroups = new Set();

// Parts

const more = n => n > 0 && note(`and ${number(n)} more`);
const place = unit => (unit.machine ? ` on ${unit.machineName}` : "");
const opens = unit => ({ "data-unit": unit.name, "data-machine": unit.machine });

const memory = mib => (mib < 1024 ? `${mib} MiB` : `${(mib / 1024).toFixed(1)} GiB`);
const cpu = permille => `${permille < 100 ? (permille / 10).toFixed(1) : number(Math.round(permille / 10))} %`;
const figure = text => element("span", { class: "figure" }, text);

function figures({ use, restarts }) {
  return [figure(use.memoryMiB && memory(use.memoryMiB)), figure("cpuPermille" in use && cpu(use.cpuPermille)), figure(restarts && number(restarts))];
}

const dataNote = data => data && element("span", { class: `data ${data.health}` }, data.text);

function stateCell(unit) {
  return element("span", {}, element("span", { class: "word" }, unit.word), place(unit),
    unit.version && element("span", { class: `version ${unit.version.split(" ")[0]}` }, unit.version), dataNote(unit.data));
}

function unitRow(unit, current) {
  return element("button", { class: `row ${unit.health}`, "aria-current": unit === current, ...opens(unit) },
    element("span", { class: "name mark" }, unit.name),
    stateCell(unit),
    element("span", { class: "why" }, unit.why),
    time(unit.sinceMs));
}

// A template whose instances all fail must not hide the other failures.
function problemRows(units) {
  const counts = new Map();
  const rows = [];
  for (const { group } of units) counts.set(group, { all: (counts.get(group)?.all ?? 0) + 1, seen: 0 });
  for (const unit of units) {
    const count = counts.get(unit.group);
    const position = ++count.seen;
    if (!unit.group || position < PROBLEMS_OF_GROUP_MAX || count.all <= PROBLEMS_OF_GROUP_MAX) rows.push(() => unitRow(unit));
    else if (position === PROBLEMS_OF_GROUP_MAX)
      rows.push(() => element("button", { class: `row rest ${unit.health}`, "data-reveal": unit.group.name }, `and ${number(count.all - position + 1)} more of ${unit.group.name}`));
  }
  return [...rows.slice(0, ROWS_MAX).map(row => row()), more(rows.length - ROWS_MAX)];
}

function machineProblemRow({ name, word, why }) {
  return element("button", { class: "row failing", "data-match": name },
    element("span", { class: "name mark" }, name),
    element("span", { class: "word" }, word),
    element("span", { class: "why" }, why || `It has stopped renewing its lease; see: fleetctl why ${name}`));
}

function updateProblemRow({ set, word, update }) {
  return element("button", { class: "row failing", "data-match": set },
    element("span", { class: "name mark" }, set ? `set ${set}` : "no set"),
    element("span", { class: "word" }, `update ${word}`),
    element("span", { class: "why", title: update }, update));
}

function applicationRow({ set, release, domains, update, health }) {
  return element("p", { class: `application ${health}` },
    element("button", { class: "name", "data-match": set }, set ? `set ${set}` : "no set"),
    release && element("span", {}, release),
    ...(domains ?? "").split(" ").map(domain => domain && element("span", { class: "domain faint" }, domain)),
    update && element("span", { class: "word update" }, update));
}

function memberRow(unit, isMember) {
  return element("button", { class: `row ${unit.health} ${isMember ? "member" : ""}`, title: unit.why, ...opens(unit) },
    element("span", { class: "name mark" }, unit.name),
    stateCell(unit),
    ...figures(unit),
    time(unit.sinceMs));
}

function groupRows(group) {
  const { name, all, counts, rollout, updated, members } = group;
  const isOpen = openGroups.has(name);
  const listed = isOpen ? members.slice(0, ROWS_MAX) : [];
  if (all === 1) return members.map(unit => memberRow(unit, false));
  return [
    element("button", { class: `row group ${group.health}`, "data-group": name, "aria-expanded": isOpen },
      element("span", { class: "name mark" }, group.label),
      element("span", { class: "tally" },
        ...HEALTHS.filter(health => counts[health]).map(health => element("span", { class: `word ${health}` }, `${number(counts[health])} ${health}`)),
        rollout && element("span", { class: "rollout" }, element("progress", { max: all, value: updated }), `${rollout}: ${number(updated)} of ${number(all)} updated`),
        !isOpen && dataNote(group.data)),
      ...figures(group)),
    ...listed.map(unit => memberRow(unit, true)),
    isOpen && group.matching > listed.length && note(`and ${number(group.matching - listed.length)} more; the filter finds them`)];
}

function gauge(label, text, value, max) {
  return element("p", { class: "gauge faint" }, label, element("meter", { value, max, high: 0.9 * max, optimum: 0, "aria-label": label }), figure(text));
}

function gauges({ memoryMiB, totalMiB, cpuPermille }) {
  return [memoryMiB && totalMiB && gauge("Memory", `${memory(memoryMiB)} of ${memory(totalMiB)}`, memoryMiB, totalMiB),
    cpuPermille !== undefined && gauge("CPU", cpu(cpuPermille), cpuPermille, 1000)];
}

function unitMark(unit, isNamed) {
  return element("button", { class: `mark ${isNamed ? "chip" : "dot"} ${unit.health}`, title: `${unit.name}: ${unit.word}`, ...opens(unit) },
    isNamed && unit.name.replace(/\.service$/, ""));
}

function machineCard(machine, units, isDense) {
  const n = sum(machine.counts);
  return element("article", { class: `machine card ${machine.health} ${machine.counts.failing ? "troubled" : ""}` },
    element("div", { class: "spread" },
      element("button", { class: "name", title: machine.id, "data-match": machine.name }, machine.name),
      element("span", { class: machine.health === "active" ? "faint" : "word" }, machine.word !== "member" && machine.word)),
    element("p", { class: "faint" }, [!isDense && machine.id.slice(0, 8), machine.address, plural(n, "unit")].filter(Boolean).join(" · ")),
    ...gauges(machine.use),
    element("div", { class: "units" }, ...units.map(unit => unitMark(unit, !isDense && n <= NAMED_UNITS_MAX)),
      n > units.length && element("button", { class: "faint", "data-match": machine.name }, `+${n - units.length}`)));
}

// The overview

const stoppedUpdates = applications => applications.filter(application => application.health === "failing");

function headline({ counts, lostMachines, applications = [], alarm, isCurrent }) {
  const updates = word => applications.filter(application => application.word === word).length;
  const sayUpdates = word => updates(word) && `${plural(updates(word), "update")} ${word}`;
  const troubles = [counts.failing && `${plural(counts.failing, "unit")} failing`, lostMachines && `${plural(lostMachines, "machine")} lost`,
    sayUpdates("failing"), sayUpdates("stopped")];
  const changes = [sayUpdates("running"), counts.unsettled && `${plural(counts.unsettled, "unit")} unsettled`];
  if (!isCurrent) return ["inactive", "Out of date"];
  if (troubles.some(Boolean)) return [counts.failing ? "failing" : "unsettled", troubles.filter(Boolean).join(", ")];
  if (alarm) return ["failing", "The cluster needs attention"];
  return changes.some(Boolean) ? ["unsettled", changes.filter(Boolean).join(", ")] : ["active", "All is well"];
}

function drawHead(overview) {
  const [health, text] = headline(overview);
  $("headline").className = `mark ${health}`;
  fill($("headline"), [text]);
  fill($("alarm"), [overview.alarm]);
  fill($("unit-alarm"), [!overview.isCurrent && overview.alarm]);
  document.title = `${text} · fleet`;
  document.body.classList.toggle("stale", !overview.isCurrent);
}

function hint({ units, machines, matchingUnits, matchingMachines, match, isCurrent }) {
  if (units.length < matchingUnits || machines.length < matchingMachines)
    return `${plural(matchingUnits, "unit")} on ${plural(matchingMachines, "machine")} are too many to draw. Failures come first; the filter finds the others.`;
  if (units.length || !isCurrent) return "";
  return match ? `No unit matches “${match}”.` : "No units yet. Start one with “fleetctl start hello.service”, and it appears here.";
}

function measured({ measuredMs, meterTrouble }) {
  return [measuredMs && `Memory and CPU as of ${clock(measuredMs)}.`, meterTrouble && `Memory and CPU cannot be measured: ${meterTrouble}`].filter(Boolean).join(" ");
}

function drawGroups({ groups, applications }) {
  const listed = groups.filter(group => group.all > 1 || group.members.length);
  const hasHeadings = applications.some(({ set, domains, update }) => set || domains || update);
  const heading = ({ set = "" }) => applicationRow(applications.find(application => (application.set ?? "") === set) ?? {});
  const rows = (group, i) => [hasHeadings && (i === 0 || group.set !== listed[i - 1].set) && heading(group), ...groupRows(group)];
  fill($("groups"), [...listed.slice(0, nGroupRows).flatMap(rows),
    listed.length > nGroupRows && element("button", { id: "more-groups", class: "note" }, `and ${number(listed.length - nGroupRows)} more`)]);
}

// Links the groups and their units.
function parseOverview(text) {
  const overview = JSON.parse(text);
  for (const group of overview.groups) group.members = group.units.map(({ at }) => Object.assign(overview.units[at], { group }));
  return overview;
}

function draw(overview) {
  const { units, machines, counts, match } = overview;
  const isDense = machines.length > NAMED_MACHINES_MAX;
  const byMachine = new Map([undefined, ...machines.map(machine => machine.id)].map(id => [id, []]));
  for (const unit of units) byMachine.get(unit.machine)?.push(unit);
  const nowhere = byMachine.get(undefined);

  fill($("counts"), HEALTHS.filter(health => counts[health]).map(health =>
    element("button", { class: `chip mark ${health}`, "data-match": health, "aria-pressed": match === health }, `${number(counts[health])} ${health}`)));
  fill($("problems"), [...machines.filter(machine => machine.health === "failing").slice(0, ROWS_MAX).map(machineProblemRow),
    ...stoppedUpdates(overview.applications).map(updateProblemRow),
    ...problemRows(units.filter(unit => unit.health === "failing" || (unit.health === "unsettled" && unit.why)))]);
  fill($("hint"), [hint(overview)]);
  fill($("machines-title"), [plural(overview.matchingMachines, "machine")]);
  $("machines").classList.toggle("dense", isDense);
  fill($("machines"), machines.map(machine => machineCard(machine, byMachine.get(machine.id), isDense)));
  fill($("nowhere"), nowhere.map(unit => unitMark(unit, nowhere.length <= ROWS_MAX)));
  fill($("groups-title"), [plural(overview.matchingUnits, "unit")]);
  fill($("measured"), [measured(overview)]);
  drawGroups(overview);
  document.querySelector("main").hidden = false;
}

// One unit

function versionItem(version, i) {
  const facts = [i ? `Version ${i}` : "Current", version.hash.slice(0, 7), version.at && new Date(version.at * 1000).toLocaleString(), version.by];
  return element("details", i ? {} : { open: "" },
    element("summary", {}, facts.filter(Boolean).join(" · ")),
    element("pre", {}, version.text ?? "The store no longer has this content."));
}

const asOf = () => `as of ${clock(Date.now())}`;

// Returns the error, if there was one.
async function readVersions(unit) {
  const reply = await get("unit", { name: unit.name }).catch(error => error);
  if (unit !== opened || reply === unit.versions) return; // drawing them again would close those that are open
  const { versions = [], message } = reply instanceof Error ? reply : JSON.parse(reply);
  unit.versions = reply;
  fill($("description"), [versions[0]?.description]);
  fill($("versions"), message ? [note(message)] : versions.map(versionItem));
  return message && reply;
}

// With isNew, the text that is shown is of another unit or machine, or somebody waits for it.
async function readJournal(unit, isNew = true) {
  const journal = $("journal");
  unit.reading?.abort();
  const { signal } = (unit.reading = new AbortController());
  Object.assign(unit, { journalMs: Infinity, journaled: unit.state });
  if (isNew) fill(journal, ["Reading…"]);
  if (isNew) fill($("journal-time"), []);
  const text = await get("journal", unit.former ?? { name: unit.name, machine: unit.machine ?? "" }, signal).catch(error => error.message);
  if (signal.aborted) return;
  const isAtEnd = journal.scrollTop + journal.clientHeight >= journal.scrollHeight - 1;
  unit.journalMs = performance.now();
  fill(journal, [text || "No entries."]);
  fill($("journal-time"), [asOf()]);
  if (isAtEnd) journal.scrollTop = journal.scrollHeight;
}

function readJournalIfDue(unit) {
  if (shown.isCurrent && unit.journaled !== unit.state && performance.now() - unit.journalMs >= EXPLAIN_MS) readJournal(unit, false);
}

function drawEvents(unit) {
  fill($("unit-news"), eventList(withNews(unit.timeline, unit.news), false));
}

async function explain(unit) {
  unit.explainedMs = Infinity; // one at a time
  unit.explained = unit.state;
  const versionsError = await readVersions(unit);
  const why = await get("why", { name: unit.name, machine: unit.isGlobal ? unit.machine : "" }).then(JSON.parse, error => error);
  const timeline = await get("timeline", { name: unit.name }).then(JSON.parse, () => unit.timeline);
  Object.assign(unit, { timeline, explainedMs: performance.now() });
  if ([versionsError, why].some(error => error instanceof Error && !error.isFinal)) unit.explained = null; // to try again
  if (unit !== opened) return;
  fill($("why-time"), [asOf()]);
  fill($("why"), (why.lines ?? [{ text: why.message }]).flatMap((line, i) => [i > 0 && element("dt", {}, line.label), element("dd", {}, line.text)]));
  drawEvents(unit);
  if (unit.machine || unit.former || !why.journalMachine) return;
  unit.former = { name: why.journalUnit, machine: why.journalMachine };
  fill($("journal-title"), ["Journal on its last machine"]);
  readJournal(unit);
}

// The history follows the state by up to a second, so each change is explained once more a little later.
function explainIfDue(unit) {
  if (!unit.edition || !shown.isCurrent || performance.now() - unit.explainedMs < EXPLAIN_MS) return;
  if (unit.explained === unit.state && unit.isSettled) return;
  unit.isSettled = unit.explained === unit.state;
  explain(unit);
}

// Asks for itself, because the overview on the page may be filtered or cut.
async function updateUnit(unit) {
  const text = await get("overview", { match: unit.name, seen: unit.edition });
  if (!text || unit !== opened) return;
  const { units, news, edition, isCurrent } = JSON.parse(text);
  const copies = units.filter(copy => copy.name === unit.name);
  const current = copies.find(copy => copy.machine === unit.machine) ?? copies[0];
  const isElsewhere = !unit.edition || unit.machine !== current?.machine;

  Object.assign(unit, { edition, machine: current?.machine, isGlobal: copies.length > 1 && current.machine, news: news.filter(item => item.subject === unit.name) });
  unit.state = JSON.stringify([unit.machine, current?.word, current?.why, current?.restarts, unit.news[0]?.revision, isCurrent]);
  fill($("copies"), current ? [...copies.slice(0, ROWS_MAX).map(copy => unitRow(copy, current)), more(copies.length - ROWS_MAX)] : [note("It is on no machine.")]);
  drawEvents(unit);
  if (!isElsewhere) return;
  unit.former = null;
  fill($("journal-title"), ["Journal", current && place(current)]);
  readJournal(unit);
}

function openUnit(name, machine) {
  if (name !== opened?.name) for (const id of ["description", "copies", "why", "why-time", "journal", "journal-time", "unit-news", "versions"]) fill($(id), [$(id).matches(".card") && note("Reading…")]);
  opened?.reading?.abort();
  if (!opened) opener = document.activeElement;
  opened = { name, machine, edition: 0, explainedMs: -Infinity, journalMs: Infinity };
  fill($("unit-name"), [name]);
  if (!$("unit").open) $("unit").showModal();
  readVersions(opened);
}

function closeUnit() {
  opened?.reading?.abort();
  opened = null;
  if (!opener.isConnected) refocus(opener, $("groups"));
}

// Staying current

function sayLost(reason) {
  const sinceMs = shown?.isCurrent ? answeredMs : shown?.heardMs;
  drawHead({ counts: {}, isCurrent: false, alarm: sinceMs ? `Out of date since ${clock(sinceMs)}: ${reason}` : reason });
}

async function update() {
  const match = $("match").value.trim();
  const late = setTimeout(sayLost, LATE_MS, "fleetctl ui does not answer. Is it stopped, or does its terminal ask something?");
  let pauseMs = RETRY_MS;
  try {
    const text = await get("overview", { match, seen: shown?.match === match ? shown.edition : 0, visibility: document.visibilityState });
    answeredMs = Date.now();
    if (text) draw((shown = { ...parseOverview(text), match }));
    drawHead(shown);
    updateTimeline(shown);
    if (opened) await updateUnit(opened);
    if (opened) explainIfDue(opened);
    if (opened) readJournalIfDue(opened);
    pauseMs = shown.paceUs / 1000;
  } catch (error) {
    sayLost(error.message);
  }
  clearTimeout(late);
  setTimeout(update, pauseMs);
}

const groupButton = name => [...$("groups").children].find(row => row.dataset.group === name);

function toggleGroup(name) {
  if (!openGroups.delete(name)) openGroups.add(name);
  drawGroups(shown);
  groupButton(name)?.focus({ preventScroll: true });
}

function revealGroup(name) {
  openGroups.add(name);
  drawGroups(shown);
  groupButton(name)?.scrollIntoView({ block: "center" });
}

function listMoreGroups() {
  nGroupRows += ROWS_MAX;
  drawGroups(shown);
}

addEventListener("click", ({ target }) => {
  const { unit, machine, match, group, reveal } = target.closest("button")?.dataset ?? {};
  if (unit) openUnit(unit, machine);
  else if (group) toggleGroup(group);
  else if (reveal) revealGroup(reveal);
  else if (target.id === "more-groups") listMoreGroups();
  else if (match) $("match").value = $("match").value === match ? "" : match;
  else if (target === $("refresh")) [explain, readJournal].forEach(read => read(opened));
  else if (target === $("close") || target === $("unit")) $("unit").close();
});
addEventListener("keydown", event => {
  if (event.key !== "/" || event.target === $("match")) return;
  event.preventDefault();
  $("match").focus();
});
addEventListener("hashchange", () => location.reload());
$("unit").addEventListener("close", closeUnit);
update();
