// The drills of a link, and one drill's report.

import { by, get, linkPath, messageOf, outcomeUnknown, post } from '../api.js';
import { confirmChange } from '../dialog.js';
import { h, patch } from '../dom.js';
import { count, number, seconds, time } from '../format.js';
import { watch } from '../list.js';
import { live, notStandby } from '../live.js';
import { advice, badge, button, card, facts, failure, href, muted, name, notice, progress, table } from '../widgets.js';

const ABOUT = 'A drill tests a failover without disturbing the link. It creates a scratch topic and copies of groups on the target, and removes them afterwards.';

/** @param {Page} page */
export function showDrills(page) {
  const path = linkPath(page.link, 'drills');
  const content = page.root.appendChild(h('div', { class: 'stack' }));
  const errors = page.root.insertBefore(h('div'), content);
  if (live.link(page.link)?.staging) {
    patch(content, notice('plain', notStandby(live.link(page.link))));
    return page.ready();
  }
  let waiting = false;
  let running = false;

  async function run() {
    waiting = true;
    patch(errors);
    refresh();
    try {
      /** @type {{drill: Drill}} */
      const { drill } = await post(path, { by: by() });
      if (!page.signal.aborted) location.hash = href('drill', { link: page.link, id: drill.id });
    } catch (error) {
      patch(errors, failure(outcomeUnknown(error) ? `${messageOf(error)}. If the drill finishes, it is listed below.` : messageOf(error)));
    }
    waiting = false;
    refresh();
  }

  const refresh = watch(page, () => get(path), (/** @type {{drills: DrillSummary[], running?: DrillProgress}} */ { drills, running: now }) => {
    running = now !== undefined;
    const unavailable = notStandby(live.link(page.link));
    const start = () => confirmChange({ title: `Run a drill of ${page.link}`, body: h('p', {}, ABOUT), run: async () => void run() });
    patch(content,
      h('div', { class: 'intro', 'data-key': 'intro' }, muted(unavailable || ABOUT), !unavailable && !waiting && !running && button('Run drill', 'operator', start)),
      now ? progress(now.checks_done, now.checks_total, `Drill by ${now.by}: ${now.check}`) : waiting && progress(0, 1, 'Starting the drill…'),
      h('div', { class: 'card', 'data-key': 'list' }, drills.length ? drillTable(page.link, drills) : h('p', { class: 'empty' }, 'No drill has run yet.')));
  }, () => (waiting || running ? 1000 : 5000));
}

/** @param {string} link @param {DrillSummary[]} drills */
const drillTable = (link, drills) => table('Drills', drills, (d) => d.id, [
  { title: 'Started', cell: (d) => h('a', { href: href('drill', { link, id: d.id }) }, time(d.at)) },
  { title: 'Result', cell: (d) => badge(d.result) },
  { title: 'By', cell: (d) => name(d.by) },
  { title: 'Would have lost (records)', numeric: true, cell: (d) => number(d.rpo.records) },
  { title: 'Failover would take', numeric: true, cell: (d) => seconds(d.rto_seconds) },
  { title: 'Drill took', numeric: true, cell: (d) => seconds(d.seconds) },
]);

/** @param {Page} page */
export function showDrill(page) {
  const content = page.root.appendChild(h('div', { class: 'stack' }));
  const load = () => get(linkPath(page.link, 'drills', page.params.get('id') ?? ''));
  watch(page, load, (/** @type {{drill: Drill}} */ { drill }) => patch(content, report(drill)), () => 60_000);
}

/** @param {Drill} drill */
function report(drill) {
  const { rpo, rto } = drill;
  return [
    h('section', { class: 'card padded' },
      h('div', { class: 'link-title' }, h('h2', {}, name(drill.id)), badge(drill.result)),
      drill.left_behind && notice('warn', `Could not be removed from the target: ${drill.left_behind.join(', ')}`),
      facts([
        ['Started', time(drill.at)],
        ['By', name(drill.by)],
        ['Would have lost', rpo.records == null ? 'unknown' : `${count(rpo.records, 'record')}, ${seconds(rpo.seconds)}`],
        ['Failover would take', seconds(rto.seconds)],
      ])),
    card('Checks', table('Checks', drill.checks, (c) => c.check, [
      { title: 'Check', cell: (c) => c.check },
      { title: 'Result', cell: (c) => badge(c.result) },
      { title: 'Details', cell: (c) => [c.detail, findings(c)] },
    ])),
    rto.parts && card('Time of a failover', table('Time of a failover', rto.parts, (p) => p.part, [
      { title: 'Part', cell: (p) => p.part },
      { title: 'Basis', cell: (p) => p.how },
      { title: 'Time', numeric: true, cell: (p) => seconds(p.seconds) },
    ])),
  ];
}

/** @param {DrillCheck} check */
const findings = (check) => check.findings && h('ul', {},
  check.findings.map((f) => h('li', {}, f.group && ['Group ', name(f.group), ' '], f.place && name(f.place), advice(f))),
  check.more_findings ? h('li', {}, `And ${number(check.more_findings)} more.`) : null);
