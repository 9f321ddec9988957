// An archive on the overview: what is wrong, and which times can be restored.

import { causeCards } from '../causes.js';
import { h, patch } from '../dom.js';
import { binaryBytes, number, period, time } from '../format.js';
import { live } from '../live.js';
import { badge, facts, icon, muted, name, notice } from '../widgets.js';

/** @param {string} archiveName */
export function archiveCard(archiveName) {
  const element = h('section', { class: 'card padded', 'data-archive': archiveName, 'aria-label': `Archive ${archiveName}` });
  /** @param {Archive} archive */
  const update = (archive) => patch(element,
    h('div', { class: 'link-title', 'data-key': 'title' },
      h('h2', {}, 'Archive ', name(archive.name)), h('span', { class: 'direction' }, name(archive.source), ' → ', name(archive.directory ? `directory ${archive.directory}` : archive.url)), stateBadge(archive)),
    causeCards(archive.name, archive.causes),
    archive.expiry_error && notice('warn', h('strong', {}, 'Old commits do not expire: '), archive.expiry_error),
    archiveFacts(archive),
    archive.transactions && muted(cutText(archive.transactions)),
    archive.state === 'standing_by' && muted('Another process writes this archive. This one takes over if it stops.'),
    archive.notes?.map((note) => muted(`Note: ${note}.`)));
  return { element, update };
}

/** The archive's entry in the summary above the cards. @param {Archive} archive */
export const archiveSummary = (archive) => h('li', { class: 'card', 'data-key': `archive ${archive.name}` },
  name(archive.name), stateBadge(archive, 'Archive: '),
  archive.committed_at && h('span', { class: 'muted' }, `Complete: ${complete(archive)}`));

/** No state looks healthy while the archive has a cause or waits for its store, or the nodes have no leader. @param {Archive} archive @param {string} label */
function stateBadge({ state, causes }, label = '') {
  return badge(causes?.[0]?.severity ?? (live.partial() || state === 'waiting' ? 'warning' : state), label + state);
}

/** @param {Archive} archive */
const complete = (archive) => (archive.complete_at ? live.ago(archive.complete_at) : 'not yet');

/** @param {NonNullable<Archive['transactions']>} cut */
function cutText(cut) {
  if (cut.not_whole || !cut.cut_at) return `Transactions are not whole: ${cut.not_whole}.`;
  return `Transactions are whole up to ${time(cut.cut_at)}${cut.whole ? '' : ', except those of the producers that lockstep status names'}.`;
}

/** Times are shown in whole seconds, and the second before the earliest commit cannot be restored. @param {string} at */
const roundUp = (at) => new Date(Math.ceil(Date.parse(at) / 1000) * 1000).toISOString();

/** @param {Archive} archive */
function archiveFacts(archive) {
  const { partitions, behind, gaps } = archive;
  /** Before the writer has read the store, its zeros say nothing about the archive. @param {Child} value */
  const stored = (value) => (archive.committed_at ? value : 'unknown');
  return facts([
    ['Newest complete commit', stored(h('span', { title: archive.complete_at && time(archive.complete_at) }, complete(archive)))],
    ['Partitions', stored(behind ? `${number(partitions - behind)} of ${number(partitions)}` : number(partitions))],
    ['Gaps', stored(gaps ? h('a', { class: 'warn', href: 'docs/archive-stale#a-new-gap', target: '_blank' }, icon(), number(gaps)) : '0')],
    ['Size', stored(binaryBytes(archive.bytes))],
    ['Kept', archive.keep_for_seconds ? `for ${period(archive.keep_for_seconds)}` : 'forever'],
    ['Restorable from', stored(archive.restorable_from ? time(roundUp(archive.restorable_from)) : 'not yet')],
  ]);
}
