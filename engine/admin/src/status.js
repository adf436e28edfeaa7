"use strict";
// The status page: what both tabs share, and the tab System. market.js follows in the same script.
// All text reaches the page as text nodes, never as markup.
const REFRESH_MS = 1000, TIMEOUT_MS = 4000, TREND_POINTS = 121;
const trend = [];
const byId = id => document.getElementById(id);

function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

// Leaves unchanged content alone, so that a command can be selected and copied.
function fill(id, ...children) {
  const next = byId(id).cloneNode();
  next.append(...children);
  patch(byId(id), next);
}

// Replaces only the nodes that differ, so that a button keeps its focus while prices change.
function patch(old, next) {
  if (old.childNodes.length !== next.childNodes.length) return old.replaceChildren(...next.childNodes);
  [...next.childNodes].forEach((child, nth) => {
    const known = old.childNodes[nth];
    if (known.cloneNode().isEqualNode(child.cloneNode())) patch(known, child);
    else known.replaceWith(child);
  });
}

const note = text => element("p", "", text);
const alarm = text => element("mark", "", text);
const row = (tag, cells) => element("tr", "", ...cells.map(cell => element(tag, "", cell)));
const table = (head, rows) => element("table", "", row("th", head), ...rows.map(cells => row("td", cells)));
const count = value => Math.round(value).toLocaleString("en-US");
const bytes = value => value < 2 ** 30 ? `${count(value / 2 ** 20)} MiB` : `${(value / 2 ** 30).toFixed(1)} GiB`;
const ago = seconds => seconds === null ? "none" : `${duration(seconds * 1e6)} ago`;

function duration(us) {
  const units = [[864e8, "d"], [36e8, "h"], [6e7, "min"], [1e6, "s"], [1e3, "ms"]];
  const [size, unit] = units.find(([size]) => us >= size) ?? [1, "µs"];
  return us === 0 ? "0" : `${(us / size).toFixed(us / size < 10 ? 1 : 0)} ${unit}`;
}

// The user's choices outlast a reload, unless the browser forbids storage.
function stored(key, value) {
  try {
    if (value !== undefined) localStorage.setItem(key, value);
    return localStorage.getItem(key);
  } catch {
    return null;
  }
}

// Writes `2027-01-31 17:30:00` in a time zone; null if this browser lacks the zone.
function timeFormat(timeZone) {
  try {
    return new Intl.DateTimeFormat("sv-SE", { timeZone, dateStyle: "short", timeStyle: "medium" });
  } catch {
    return null;
  }
}

let zone = "UTC", chosenZone = stored("zone"), zoneFormat = timeFormat(zone);
const inZone = time => zoneFormat.format(new Date(time));

// Offers the calendars' zones, UTC and the browser's zone. The first holds until the user chooses.
function offerZones(ofCalendars) {
  const own = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zones = [...new Set([...ofCalendars, "UTC", own])].filter(name => name && timeFormat(name));
  zone = zones.includes(chosenZone) ? chosenZone : zones[0];
  zoneFormat = timeFormat(zone);
  fill("zone", ...zones.map(name => element("option", "", name)));
  byId("zone").value = zone;
}
byId("zone").onchange = ({ target }) => {
  zone = chosenZone = target.value;
  zoneFormat = timeFormat(zone);
  stored("zone", zone);
};
offerZones([]);

function bar(share) {
  const inner = element("div", "");
  inner.style.width = `${Math.min(100, 100 * share || 0)}%`;
  return element("div", "bar", inner);
}

function showVerdict(state, verdict, lead, findings) {
  byId("banner").className = state;
  document.title = `${verdict} · Gavel`;
  fill("verdict", verdict);
  fill("lead", lead);
  fill("findings", ...findings.map(({ severity, summary, action }) => element("div", `finding ${severity}`,
    element("b", "", summary),
    element("p", "", ...action.split("`").map((part, nth) => nth % 2 ? element("code", "", part) : part)))));
}

function leadership(view) {
  if (view.cluster === null) return "This single node is the primary.";
  if (view.members.some(member => member.node === view.node && member.state === "removed")) return `This is node ${view.node}, a former member.`;
  if (view.leader === null) return `No primary. This is node ${view.node}.`;
  if (view.leader !== view.node) return `Node ${view.leader} is the primary. This is node ${view.node}, a standby.`;
  return `Node ${view.node} (this node) is ${view.primary ? "the primary" : "taking over"}.`;
}

function showPeers(view) {
  const own = [view.cluster === null ? "This node" : `${view.node} (this)`, view.primary ? "primary" : "standby",
    ...(view.primary ? ["–", "–"] : [count(view.queue_entries), duration(view.lag_seconds * 1e6)])];
  const state = peer => peer.failed_duties.length > 0 ? alarm("unhealthy") : peer.voter ? "standby" : "learner";
  const others = view.peers.map(peer => [peer.node, peer.reachable ? state(peer) : alarm("down"),
    count(peer.lag_entries), duration(peer.lag_seconds * 1e6)]);
  fill("peers", table(["Node", "State", "Records behind", "Lag"], [own, ...others]),
    note(`Log ${count(view.last_index)} · committed ${count(view.commit_index)} · applied ${count(view.applied_index)}`),
    note(view.primary ? "" : "The primary's page shows every member."));
}

function showTrend(rate) {
  if (trend.push(rate) > TREND_POINTS) trend.shift();
  const peak = Math.max(...trend), step = 120 / Math.max(trend.length - 1, 1);
  byId("trend").setAttribute("points", trend.map((value, nth) => `${nth * step},${98 - 94 * value / (peak || 1)}`).join(" "));
  fill("peak", `Now ${count(rate)} · peak ${count(peak)} in the last ${trend.length} readings`);
}

function showSessions(sessions) {
  const state = session => session.killed ? alarm("killed") : session.stopped ? alarm("stopped")
    : session.connection === null ? "away" : "connected";
  fill("sessions", sessions.length === 0 ? note("No sessions.") : table(["Session", "State", "Orders", "Messages"],
    sessions.map(session => [element("bdi", "", `${session.slot}: ${session.name ?? session.id.slice(0, 8)}`), state(session),
      count(session.orders), count(session.messages_in)])));
}

function showAssets(assets) {
  byId("ledger").hidden = assets.length === 0;
  fill("assets", table(["Asset", "Supply", "Fees", "Reserved", "Owed"], assets.map(asset =>
    [asset.name, asset.supply, asset.fees, asset.reserved, asset.owed === "0" ? "0" : alarm(asset.owed)])));
}

function show({ replication: view, findings, rates, venue, storage, host, ...status }) {
  const state = findings[0]?.severity ?? "ok";
  showVerdict(state, { ok: "Healthy", warning: "Needs attention", critical: "Critical" }[state], leadership(view), findings);
  const cluster = view.cluster === null ? [] : ["Cluster ", element("bdi", "", view.cluster), ` · term ${view.term_text} · ack ${view.ack} · `];
  fill("identity", ...cluster, `Gavel ${status.version} · up ${duration((status.time - host.start_time) * 1e6)}`);
  const [total, ...stages] = status.latency;
  fill("figures", ...[
    [count(rates.orders_per_s), "orders a second"], [count(rates.trades_per_s), "trades a second"],
    [count(rates.rejects_per_s), "rejects a second"], [total.requests ? duration(total.p99_us) : "–", "p99 latency"],
    [count(venue.orders), "live orders"], [count(venue.sessions_connected), "sessions connected"],
    ...(venue.quotes + venue.tripped_accounts.length === 0 ? []
      : [[count(venue.quotes), "live quotes"], [count(venue.tripped_accounts.length), "protections tripped"]]),
  ].map(([value, label]) => element("div", "figure", element("b", "", value), element("span", "", label))));
  showAssets(venue.ledger.assets);
  showPeers(view);
  showTrend(rates.records_per_s);
  fill("stages", total.requests === 0 ? note("This node has answered no orders in the last 10 seconds.")
    : table(["Stage", "p50", "p99", "p99.9", "Share"], [...stages, total].map(stage => [stage.stage,
      ...[stage.p50_us, stage.p99_us, stage.p999_us].map(duration), bar(stage.mean_us / total.mean_us)])));
  showSessions(venue.busiest_sessions);
  fill("rings", table([], status.rings.map(ring => [ring.name.replace("_to_", " → "),
    `${count(100 * ring.used_slots / ring.depth_slots)} %`, bar(ring.used_slots / ring.depth_slots)])));
  fill("host", table([], [
    ["Disk free", `${bytes(storage.disk_free_bytes)} of ${bytes(storage.disk_size_bytes)}`],
    ["Log write", rates.wal_write_us ? duration(rates.wal_write_us) : "idle"],
    ["Last snapshot", ago(storage.snapshot_age_seconds)], ["Last backup", ago(storage.backup_age_seconds)],
    ["CPU and memory", `${count(rates.cpu_percent)} % · ${bytes(host.resident_bytes)}`],
    ["Clock offset", host.clock_offset_seconds === null ? "not synchronised" : duration(host.clock_offset_seconds * 1e6)],
  ]));
  fill("updated", `updated ${inZone(status.time * 1000).slice(11)} ${zone}`);
}

async function read(path, query = {}) {
  const url = new URL(`admin/${path}`, location.origin + location.pathname);
  url.search = new URLSearchParams(query);
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const body = await response.json();
  if (!response.ok) throw Object.assign(new Error(body.detail), { status: response.status });
  return body;
}

function showTab() {
  const shown = location.hash === "#system" ? "system" : "market";
  for (const tab of ["market", "system"]) {
    byId(`${tab}-view`).hidden = tab !== shown;
    byId(`${tab}-tab`).setAttribute("aria-current", tab === shown);
  }
}
addEventListener("hashchange", showTab);
showTab();

async function refresh() {
  try {
    show(await read("status"));
    byId("details").className = "";
  } catch (error) {
    byId("details").className = "stale";
    fill("identity");
    showVerdict("critical", "No answer", "The figures below are out of date.", [{ severity: "critical",
      summary: `This node's status cannot be read (${error.message}).`,
      action: "Run `systemctl status gavel` on its host, and open another member's page." }]);
  }
  setTimeout(refresh, REFRESH_MS);
}
refresh();
