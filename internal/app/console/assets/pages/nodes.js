// The nodes that share the lanes.

import { confirmChange, postSteps } from '../dialog.js';
import { h, patch } from '../dom.js';
import { bytes, count, number, seconds } from '../format.js';
import { live } from '../live.js';
import { advice, badge, button, card, field, input, muted, name, notice, table, toneOf } from '../widgets.js';

/** @param {Cluster} [cluster] */
export function clusterNotices(cluster) {
  if (!cluster) return null;
  const troubled = cluster.members.filter((m) => toneOf(m.state) === 'bad');
  return [
    live.partial() && notice('bad', h('strong', {}, 'Node ', name(cluster.node), ' cannot reach a leader. '),
      'It reports only its own lanes and rejects orders. A majority of the nodes must be up; a failover does not need them.'),
    cluster.lanes_unassigned > 0 && notice('bad', `No live node has ${count(cluster.lanes_unassigned, 'lane')}.`),
    troubled.map((m) => notice('warn', 'Node ', name(m.id), m.state === 'silent' ? ` is not responding${lastSeen(m)}.` : ' gets no lanes, because its configuration differs.')),
    cluster.warnings?.map((warning) => notice('warn', warning)),
  ];
}

/** @param {Member} member */
const lastSeen = (member) => (member.heard_seconds == null ? '' : `, and was last seen ${seconds(member.heard_seconds)} ago`);

/** @param {Page} page */
export function showNodes(page) {
  live.subscribe(page.signal, () => {
    const { cluster } = live.overview;
    patch(page.root, clusterNotices(cluster), cluster
      ? h('div', { class: 'card', 'data-key': 'nodes' }, nodeTable(cluster.members))
      : card('One node', muted('This node runs alone and copies every lane. Set ', h('code', {}, 'cluster.peers'), ' to share the lanes among several nodes.')));
  });
  page.ready();
}

/** @param {Member[]} members */
const nodeTable = (members) => table('Nodes', members, (m) => m.id, [
  { title: 'Node', cell: (m) => name(m.id) },
  { title: 'State', cell: (m) => [badge(m.state), m.conflict && advice({ detail: `Differs in ${m.conflict.join(', ')}` })] },
  { title: 'Role', cell: (m) => (m.leader ? 'leader' : m.voter ? 'voter' : 'non-voter') },
  { title: 'Address', cell: (m) => name(m.address) },
  { title: 'Version', cell: (m) => m.version },
  { title: 'Lanes', numeric: true, cell: (m) => number(m.lanes) },
  { title: 'Throughput', numeric: true, cell: (m) => (m.bytes_per_second == null ? 'unknown' : `${bytes(m.bytes_per_second)}/s`) },
  { title: 'Last heard', numeric: true, cell: (m) => (m.heard_seconds == null ? 'unknown' : `${seconds(m.heard_seconds)} ago`) },
  members.length > 1 && { title: 'Action', cell: drainButton },
]);

/** @param {Member} member */
function drainButton(member) {
  const label = member.state === 'draining' ? 'Undrain' : 'Drain';
  return button(label, 'operator', () => {
    const reason = input('reason', { maxlength: 200 });
    const send = (/** @type {boolean} */ dryRun) =>
      postSteps('cluster/orders', { kind: label.toLowerCase(), member: member.id, reason: reason.value, dry_run: dryRun });
    confirmChange({ title: `${label} node ${member.id}`, body: field('Reason (optional)', reason), plan: () => send(true), run: () => send(false) });
  });
}
