// What differs between the clusters in partitions, topic configs, ACLs and quotas, and the button that syncs it.

import { get, linkPath, messageOf } from '../api.js';
import { h, patch } from '../dom.js';
import { count, number } from '../format.js';
import { poll } from '../live.js';
import { orderButton } from '../orders.js';
import { advice, badge, muted, name, notice, table, topicLink } from '../widgets.js';

const MAX_ROWS = 100;
const EVERY_MS = 60_000; // each comparison queries both clusters

/** The states of differences that a standby is meant to have. */
export const INTENDED = ['staged', 'opened', 'excluded', 'default'];

/** @param {Page} page */
export function showDifferences(page) {
  page.root.append(differencesCard(page, ''));
  page.ready();
}

/** Returns a card that keeps itself current. @param {Page} page @param {string} topic '' for the whole link. */
export function differencesCard({ link, signal }, topic) {
  const content = h('div', { class: 'stack' }, muted('Comparing…'));
  const refresh = poll(signal, () => EVERY_MS, () => get(linkPath(link, 'diff'), { topic }).then(
    (diff) => patch(content, diffView(link, topic, diff)),
    (error) => patch(content, notice('warn', `The clusters could not be compared: ${messageOf(error)}`))));
  return h('section', { id: 'differences', class: 'card padded' },
    h('div', { class: 'link-title' }, h('h2', {}, 'Differences on the target'), h('div', { class: 'actions' },
      h('button', { type: 'button', class: 'quiet', onclick: refresh }, 'Compare again'),
      orderButton(link, { label: 'Sync', role: 'operator', order: { kind: 'sync', topics: topic ? [topic] : [] } }, refresh))),
    content);
}

/** @param {string} link @param {string} topic @param {Diff} diff */
function diffView(link, topic, { kinds, differences }) {
  const isIntended = (/** @type {Difference} */ d) => INTENDED.includes(d.state) && !d.destroys;
  const open = differences.filter((d) => !isIntended(d));
  const intended = differences.filter(isIntended);
  const unread = kinds.filter((k) => k.condition === 'unavailable' || k.condition === 'partly');
  return [
    unread.map((k) => notice('warn', h('strong', {}, `Not all ${k.kind} are compared`), advice({ detail: k.why, remedy: k.remedy }))),
    open.length > 0 ? differenceTable('Differences', link, topic, open) : muted('No known difference needs an operator.'),
    intended.length > 0 && h('details', {}, h('summary', {}, count(intended.length, 'intended difference')),
      differenceTable('Intended differences', link, topic, intended)),
  ];
}

/** @param {string} label @param {string} link @param {string} topic @param {Difference[]} differences */
const differenceTable = (label, link, topic, differences) => [
  table(label, differences.slice(0, MAX_ROWS), (d) => `${d.topic}/${d.kind}/${d.name}`, [
    !topic && { title: 'Topic', cell: (d) => d.topic && topicLink(link, d.topic) },
    { title: 'Name', cell: (d) => name(d.name || d.kind) },
    { title: 'Source', cell: (d) => name(d.source ?? '–') },
    { title: 'Target', cell: (d) => name(d.target ?? '–') },
    // The remedy of "kept" is the Sync button.
    { title: 'State', cell: (d) => [badge(d.state), advice({ detail: d.why, remedy: d.state === 'kept' ? '' : d.remedy }), advice({ detail: d.effect })] },
  ]),
  differences.length > MAX_ROWS && muted(`And ${number(differences.length - MAX_ROWS)} more. A topic's page has its own.`),
];
