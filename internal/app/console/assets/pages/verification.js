// Compares a link's source and target, and lists the mismatches.

import { by, linkPath, post } from '../api.js';
import { confirmChange, postSteps } from '../dialog.js';
import { h, patch } from '../dom.js';
import { count, time } from '../format.js';
import { pagedList } from '../list.js';
import { live } from '../live.js';
import { orderButton } from '../orders.js';
import { advice, badge, button, choice, facts, field, input, laneLink, muted, name, notice, progress, table, toneOf } from '../widgets.js';

/** @typedef {{total: number, verification: Verification, run?: VerificationRun}} Result */

/** @param {Page} page */
export function showVerification(page) {
  const path = linkPath(page.link, 'verification');
  const head = page.root.appendChild(h('div', { class: 'stack' }));
  let running = false;

  /** @param {string} to @param {object} body */
  async function send(to, body) {
    await post(to, body);
    refresh();
  }

  function start() {
    const all = input('from-start', { type: 'checkbox' });
    confirmChange({
      title: `Verify ${page.link}`,
      body: [h('p', {}, 'This reads the records that are not verified yet from both clusters, and stores the result.'), choice('Also compare verified records again', all)],
      run: () => send(path, { by: by(), from_start: all.checked }),
    });
  }

  const stop = () => confirmChange({ title: 'Stop the verification', run: () => send(`${path}/cancel`, {}) });

  /** @param {Mismatch[]} seen */
  function acknowledge(seen) {
    const reason = input('reason', { required: true, maxlength: 200 });
    // Mismatches that are found while the dialog is open stay open. Date.parse drops what is finer than a millisecond.
    const until = new Date(Math.max(Date.parse(live.overview.at), ...seen.map((m) => Date.parse(m.found_at))) + 1).toISOString();
    const request = (/** @type {boolean} */ dryRun) => postSteps(`${path}/acknowledge`, { reason: reason.value, found_until: until, dry_run: dryRun });
    confirmChange({
      title: 'Acknowledge mismatches',
      body: [h('p', {}, 'The records stay different, but no longer make a failover unsafe.'), field('Reason', reason)],
      plan: () => request(true),
      run: () => request(false).finally(refresh),
    });
  }

  /** @type {() => void} */
  const refresh = pagedList(page, {
    path,
    search: 'Topic',
    empty: 'No mismatches are recorded.',
    pauseMs: () => (running ? 1000 : 4000),
    draw(/** @type {Result} */ { verification: v, run }) {
      running = run?.state === 'running';
      patch(head,
        h('div', { class: 'intro', 'data-key': 'intro' },
          muted('Verification compares the records on the target with those on the source.'),
          v.open_mismatches > 0 && button('Acknowledge', 'operator', () => acknowledge(v.mismatches ?? [])),
          running ? button('Stop', 'operator', stop) : button('Run verification', 'operator', start)),
        run && runNotice(run),
        summary(v));
      return mismatchTable(page.link, v.mismatches ?? [], refresh);
    },
  });
}

/** @param {VerificationRun} run */
function runNotice(run) {
  const compared = `${count(run.records, 'record')} compared`;
  if (run.state === 'running') return progress(run.offsets_done, run.offsets_total, `Verification by ${run.by}: ${compared}`);
  return notice(toneOf(run.state), h('strong', {}, `Result: ${run.state}. `), `${compared}; started ${time(run.began)} by ${run.by}.`, advice({ detail: run.error }));
}

/** @param {Verification} v */
const summary = (v) => h('section', { class: 'card padded' },
  facts([
    ['Last run over all lanes', v.at ? time(v.at) : 'never'],
    ['Open mismatches', count(v.open_mismatches, 'record')],
    ['Acknowledged', count(v.acknowledged_mismatches, 'record')],
    ['Not verified yet', count(v.unverified_offsets, 'offset')],
  ]),
  v.failed_lanes > 0 && notice('warn', `${count(v.failed_lanes, 'lane')} could not be read: ${v.error}`),
  v.open_mismatches > 0 && notice('bad', h('strong', {}, 'Open mismatches make a failover unsafe. '),
    'Rebuild repairs a lane: it deletes the records of the target partition and copies them again. Acknowledge accepts the difference.'));

/** @param {number} from @param {number} to Exclusive. */
const range = (from, to) => (to <= from ? '–' : to === from + 1 ? String(from) : `${from}–${to - 1}`);

/** @param {string} link @param {Mismatch[]} mismatches @param {() => void} refresh */
const mismatchTable = (link, mismatches, refresh) => table('Mismatches', mismatches, (m) => `${m.topic}/${m.partition}/${m.source_from}/${m.target_from}`, [
  { title: 'Lane', cell: (m) => laneLink(link, m) },
  { title: 'State', cell: (m) => (m.acknowledged_at ? [badge('acknowledged'), muted(name(m.acknowledged_by ?? ''), `: ${m.reason}`)] : badge('open')) },
  { title: 'Kind', cell: (m) => [m.kind, advice(m)] },
  { title: 'Found', cell: (m) => time(m.found_at) },
  { title: 'Source offsets', numeric: true, cell: (m) => range(m.source_from, m.source_to) },
  { title: 'Target offsets', numeric: true, cell: (m) => range(m.target_from, m.target_to) },
  { title: 'Repair', cell: ({ topic, partition, acknowledged_at: acknowledged }) => !acknowledged &&
    orderButton(link, { label: 'Rebuild', role: 'admin', order: { kind: 'rebuild', lanes: [{ topic, partition }] } }, refresh) },
]);
