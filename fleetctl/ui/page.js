// SPDX-License-Identifier: Apache-2.0
// Draws what fleetctl has judged and sorted (data.c). Text enters the page only as text nodes and attribute values.

const HEALTHS = ["failing", "unsettled", "active", "inactive"];
const NAMED_UNITS_MAX = 24; // on a machine; more are drawn as dots
const NAMED_MACHINES_MAX = 16; // with more, all units are dots
const ROWS_MAX = 100;
const RETRY_MS = 1000;
const LATE_MS = 5000;

const $ = id => document.getElementById(id);
const plural = (n, word) => `${n.toLocaleString("en")} ${word}${n === 1 ? "" : "s"}`;
const sum = counts => HEALTHS.reduce((n, health) => n + counts[health], 0);

let shown = null; // the overview on the page, with its filter
let opened = null; // the unit in the dialog: name, machine, and the edition that it shows

function element(tag, attributes, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value ?? "");
  node.append(...children.filter(Boolean));
  return node;
}

// Leaves nodes alone that have not changed, so that focus, selection and a click under way survive.
function fill(parent, children) {
  const nodes = children.filter(Boolean).map(child => (child instanceof Node ? child : new Text(child)));
  nodes.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(node);
    else if (old.cloneNode().isEqualNode(node.cloneNode())) fill(old, [...node.childNodes]);
    else old.replaceWith(node);
  });
  while (parent.childNodes.length > nodes.length) parent.lastChild.remove();
}

async function get(path, parameters) {
  const headers = { "Fleet-Token": location.hash.slice(1) };
  const reply = await fetch(`${path}?${new URLSearchParams(parameters)}`, { headers }).catch(() => {
    throw new Error("fleetctl ui does not answer. Start it again, and open the address that it prints.");
  });
  const text = await reply.text();
  if (!reply.ok) throw new Error(text);
  return text;
}

// Parts

const note = (text, tag = "p") => element(tag, { class: "note" }, text);
const more = n => n > 0 && note(`and ${n.toLocaleString("en")} more`);
const place = unit => (unit.machine ? ` on ${unit.machineName}` : "");
const opens = unit => ({ "data-unit": unit.name, "data-machine": unit.machine });

function time(ms, otherwise) {
  if (!ms) return element("time", {}, otherwise);
  const date = new Date(ms);
  const isToday = date.toDateString() === new Date().toDateString();
  return element("time", { title: date.toLocaleString() }, isToday ? date.toTimeString().slice(0, 8) : date.toLocaleDateString());
}

function unitRows(units, current) {
  const row = unit => element("button", { class: `row ${unit.health}`, "aria-current": unit === current, ...opens(unit) },
    element("span", { class: "name mark" }, unit.name),
    element("span", {}, element("span", { class: "word" }, unit.word), place(unit)),
    element("span", { class: "why" }, unit.why),
    time(unit.sinceMs));
  return [...units.slice(0, ROWS_MAX).map(row), more(units.length - ROWS_MAX)];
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
    element("div", { class: "units" }, ...units.map(unit => unitMark(unit, !isDense && n <= NAMED_UNITS_MAX)),
      n > units.length && element("button", { class: "faint", "data-match": machine.name }, `+${n - units.length}`)));
}

function newsItem(news) {
  return element("li", { class: news.health },
    element("div", { class: "spread" },
      news.isOfUnit ? element("button", { class: "name mark", "data-unit": news.subject }, news.subject)
        : element("span", { class: "name mark" }, news.subject),
      time(news.atMs, "earlier")),
    element("p", { class: "why", title: news.text }, news.text));
}

function newsList(news, item) {
  return news.length ? news.slice(0, ROWS_MAX).map(item) : [note("Nothing lately.", "li")];
}

// The overview

function headline({ counts, lostMachines, alarm, isCurrent }) {
  const troubles = [counts.failing && `${plural(counts.failing, "unit")} failing`, lostMachines && `${plural(lostMachines, "machine")} lost`];
  if (!isCurrent) return ["inactive", "No connection"];
  if (troubles.some(Boolean)) return [counts.failing ? "failing" : "unsettled", troubles.filter(Boolean).join(", ")];
  if (alarm) return ["failing", "The cluster needs attention"];
  return counts.unsettled ? ["unsettled", `${plural(counts.unsettled, "unit")} unsettled`] : ["active", "All is well"];
}

function drawHead(overview) {
  const [health, text] = headline(overview);
  $("headline").className = `mark ${health}`;
  fill($("headline"), [text]);
  fill($("alarm"), [overview.alarm]);
  document.title = `${text} · fleet`;
  document.body.classList.toggle("stale", !overview.isCurrent);
}

function hint({ units, machines, matchingUnits, matchingMachines, match, isCurrent }) {
  if (units.length < matchingUnits || machines.length < matchingMachines)
    return `${plural(matchingUnits, "unit")} on ${plural(matchingMachines, "machine")} are too many to draw. Failures come first; the filter finds the others.`;
  if (units.length || !isCurrent) return "";
  return match ? `No unit matches “${match}”.` : "No units yet. Start one with “fleetctl start hello.service”, and it appears here.";
}

function draw(overview) {
  const { units, machines, counts, match } = overview;
  const isDense = machines.length > NAMED_MACHINES_MAX;
  const byMachine = new Map([undefined, ...machines.map(machine => machine.id)].map(id => [id, []]));
  for (const unit of units) byMachine.get(unit.machine)?.push(unit);
  const nowhere = byMachine.get(undefined);

  fill($("counts"), HEALTHS.filter(health => counts[health]).map(health =>
    element("button", { class: `chip mark ${health}`, "data-match": health, "aria-pressed": match === health }, `${counts[health].toLocaleString("en")} ${health}`)));
  fill($("problems"), unitRows(units.filter(unit => unit.health === "failing" || (unit.health === "unsettled" && unit.why))));
  fill($("hint"), [hint(overview)]);
  fill($("machines-title"), [plural(overview.matchingMachines, "machine")]);
  $("machines").classList.toggle("dense", isDense);
  fill($("machines"), machines.map(machine => machineCard(machine, byMachine.get(machine.id), isDense)));
  fill($("nowhere"), nowhere.map(unit => unitMark(unit, nowhere.length <= ROWS_MAX)));
  fill($("news"), newsList(overview.news, newsItem));
  document.querySelector("main").hidden = false;
}

// One unit

function versionItem(version, i) {
  const facts = [i ? `Version ${i}` : "Current", version.hash.slice(0, 7), version.at && new Date(version.at * 1000).toLocaleString(), version.by];
  return element("details", i ? {} : { open: "" },
    element("summary", {}, facts.filter(Boolean).join(" · ")),
    element("pre", {}, version.text ?? "The store no longer has this content."));
}

async function readVersions(unit) {
  const { versions = [], message } = await get("unit", { name: unit.name }).then(JSON.parse, error => error);
  if (unit !== opened) return;
  fill($("description"), [versions[0]?.description]);
  fill($("versions"), message ? [note(message)] : versions.map(versionItem));
}

async function readJournal(unit) {
  fill($("journal"), ["Reading…"]);
  const text = await get("journal", { name: unit.name, machine: unit.machine ?? "" }).catch(error => error.message);
  if (unit !== opened) return;
  fill($("journal"), [text || "No entries."]);
  $("journal").scrollTop = $("journal").scrollHeight;
}

// Asks for itself, because the overview on the page may be filtered or cut.
async function updateUnit(unit) {
  const text = await get("overview", { match: unit.name, seen: unit.edition });
  if (!text || unit !== opened) return;
  const { units, news, edition } = JSON.parse(text);
  const copies = units.filter(copy => copy.name === unit.name);
  const current = copies.find(copy => copy.machine === unit.machine) ?? copies[0];
  const isElsewhere = !unit.edition || unit.machine !== current?.machine;

  Object.assign(unit, { edition, machine: current?.machine });
  fill($("copies"), current ? unitRows(copies, current) : [note("It is on no machine.")]);
  fill($("journal-title"), ["Journal", current && place(current)]);
  fill($("unit-news"), newsList(news.filter(item => item.subject === unit.name), item =>
    element("li", { class: `spread ${item.health}` }, element("span", { class: "mark" }, item.text), time(item.atMs, "earlier"))));
  if (isElsewhere) readJournal(unit);
}

function openUnit(name, machine) {
  if (name !== opened?.name) for (const id of ["description", "copies", "journal", "unit-news", "versions"]) fill($(id), [$(id).matches(".card") && note("Reading…")]);
  opened = { name, machine, edition: 0 };
  fill($("unit-name"), [name]);
  if (!$("unit").open) $("unit").showModal();
  readVersions(opened);
}

// Staying current

const sayLost = alarm => drawHead({ counts: {}, isCurrent: false, alarm });

async function update() {
  const match = $("match").value.trim();
  const late = setTimeout(sayLost, LATE_MS, "Out of date: fleetctl ui is waiting for an answer. Does its terminal ask something?");
  let pauseMs = RETRY_MS;
  try {
    const text = await get("overview", { match, seen: shown?.match === match ? shown.edition : 0 });
    if (text) draw((shown = { ...JSON.parse(text), match }));
    drawHead(shown);
    if (opened) await updateUnit(opened);
    pauseMs = shown.paceUs / 1000;
  } catch (error) {
    sayLost(error.message);
  }
  clearTimeout(late);
  setTimeout(update, pauseMs);
}

addEventListener("click", ({ target }) => {
  const { unit, machine, match } = target.closest("button")?.dataset ?? {};
  if (unit) openUnit(unit, machine);
  else if (match) $("match").value = $("match").value === match ? "" : match;
  else if (target === $("refresh")) [readVersions, readJournal].forEach(read => read(opened));
  else if (target === $("close") || target === $("unit")) $("unit").close();
});
addEventListener("keydown", event => {
  if (event.key !== "/" || event.target === $("match")) return;
  event.preventDefault();
  $("match").focus();
});
addEventListener("hashchange", () => location.reload());
$("unit").addEventListener("close", () => (opened = null));
update();
