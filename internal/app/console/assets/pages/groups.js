// The consumer groups of a link, and one group's committed offsets.

import { linkPath } from '../api.js';
import { h, patch } from '../dom.js';
import { count, lagTime, number, offset, qualifier, seconds, tally } from '../format.js';
import { pagedList, stateOptions } from '../list.js';
import { live } from '../live.js';
import { orderButton } from '../orders.js';
import { advice, badge, facts, href, laneLink, name, notice, select, table, toneOf } from '../widgets.js';

/** The states that an accept clears. */
const ACCEPTABLE = ['suspect_source', 'moved_on_target', 'exists_on_target'];

/** The larger count, as in a failover's plan: only records_again has what a held pipeline repeats. @param {Group | GroupOffset} of */
const readsAgain = ({ records_again, outcome }) => (outcome ? Math.max(outcome.repeats, records_again ?? 0) : records_again);

/** @param {Group | GroupOffset} of */
const skipBadge = ({ outcome }) => outcome && outcome.skips.records > 0 && [' ', badge('warning', 'would skip records')];

/** Why records would be skipped or repeated, and how to avoid that. @param {Group} of */
const outcomeAdvice = ({ outcome }) => outcome?.cause && advice({ detail: `Cause: ${outcome.cause}`, remedy: outcome.remedy });

/** @param {string} link @param {Group[]} groups */
export const groupTable = (link, groups) => table('Groups', groups, (g) => g.group, [
  { title: 'Group', cell: (g) => h('a', { href: href('group', { link: link, group: g.group }) }, name(g.group)) },
  { title: 'State', cell: (g) => [badge(g.state), skipBadge(g), g.alarms?.map((a) => [' ', badge(a.severity, `alarm: ${a.kind}`)]), advice(g), outcomeAdvice(g)] },
  { title: 'Partitions', numeric: true, cell: (g) => number(g.partitions.total) },
  { title: 'Lag (records)', numeric: true, cell: (g) => number(g.lag_records) },
  { title: 'Lag (time)', numeric: true, cell: lagTime },
  groups.some(skipBadge) && { title: 'Would skip', numeric: true, cell: (g) => tally(g.outcome?.skips) },
  { title: 'Would read again', numeric: true, cell: (g) => number(readsAgain(g)) },
]);

/** @param {Page} page */
export function showGroups(page) {
  const unread = page.root.appendChild(h('div'));
  live.subscribe(page.signal, () => {
    const why = live.link(page.link)?.groups_unread;
    patch(unread, why && notice('warn', `The source's groups are not known: ${why}`));
  });
  pagedList(page, {
    path: linkPath(page.link, 'groups'),
    search: 'Group',
    filters: [['State', select('state', stateOptions(['synced', 'pending', 'excluded', 'no_mirrored_topics'], live.link(page.link)?.groups))]],
    empty: 'No group is known to have committed offsets in the topics of this link.',
    draw: (/** @type {{total: number, groups: Group[]}} */ { groups }) => groupTable(page.link, groups),
  });
}

/** @param {Page} page */
export function showGroup(page) {
  const id = page.params.get('group') ?? '';
  const plain = /^\w[\w.-]*$/.test(id); // browsers and proxies rewrite path segments such as ".." and "a%2Fb"
  const head = page.root.appendChild(h('div'));
  /** @type {() => void} */
  const refresh = pagedList(page, {
    path: linkPath(page.link, 'groups', plain ? id : '-'),
    query: plain ? {} : { name: id },
    search: 'Topic',
    empty: 'This group has no committed offsets in the topics of this link.',
    draw(/** @type {{total: number, group: Group & {positions: GroupOffset[]}}} */ { group }) {
      patch(head, summary(page.link, group, refresh));
      return table('Committed offsets', group.positions, (p) => `${p.topic}/${p.partition}`, [
        { title: 'Lane', cell: (p) => laneLink(page.link, p) },
        { title: 'State', cell: (p) => [badge(p.state), skipBadge(p), p.detail !== group.detail && advice(p)] },
        { title: 'Translation', cell: (p) => p.translation },
        { title: 'Source offset', numeric: true, cell: (p) => offset(p.source_offset) },
        { title: 'Translated offset', numeric: true, cell: (p) => offset(p.translated_offset) },
        { title: 'Target offset', numeric: true, cell: (p) => offset(p.target_offset) },
        { title: 'Lag (records)', numeric: true, cell: (p) => number(p.lag_records) },
        { title: 'Would skip', numeric: true, cell: (p) => tally(p.outcome?.skips) },
        { title: 'Would read again', numeric: true, cell: (p) => number(readsAgain(p)) },
      ]);
    },
  });
}

/** @param {string} link @param {Group} group @param {() => void} refresh */
function summary(link, group, refresh) {
  /** @type {Action} */
  const accept = { label: 'Accept source offsets', role: 'operator', order: { kind: 'accept', groups: [group.group] } };
  const [skips, again] = [group.outcome?.skips, readsAgain(group)];
  return h('section', { class: 'card padded' },
    h('div', { class: 'link-title' }, h('h2', {}, name(group.group)), badge(group.state), skipBadge(group)),
    advice(group),
    outcomeAdvice(group),
    ACCEPTABLE.includes(group.state) && h('div', { class: 'actions' }, orderButton(link, accept, refresh)),
    group.alarms?.map((alarm) => notice(toneOf(alarm.severity), h('strong', {}, `${alarm.kind}: `), alarm.detail)),
    facts([
      ['Name on the target', group.target_group !== group.group && name(group.target_group)],
      ['On the source', group.source_state],
      ['On the target', group.target_state],
      ['Consumer lag', group.lag_records == null ? 'unknown' : `${count(group.lag_records, 'record')}, ${lagTime(group)}`],
      ['Would skip', skips ? qualifier(skips) + count(skips.records, 'record') : 'unknown'],
      ['Would read again', again == null ? 'unknown' : count(again, 'record')],
      ['Offsets fetched', group.age_seconds == null ? 'unknown' : `${seconds(group.age_seconds)} ago`],
      ['Waits for', group.waits_for],
    ]));
}
