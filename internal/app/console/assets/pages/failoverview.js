// How the plan and the run of a failover or a failback are shown.

import { causeCards } from '../causes.js';
import { copyable } from '../copy.js';
import { h } from '../dom.js';
import { between, bytes, count, number, seconds, tally, time } from '../format.js';
import { live } from '../live.js';
import { advice, badge, headline, href, icon, muted, name, notice, table, toneOf } from '../widgets.js';

const MAX_ROWS = 20;
const SOURCE_ALIVE = 'The source responds. Without Planned, what its producers still write is lost';

/** @param {unknown[]} rows */
const more = (rows) => rows.length > MAX_ROWS && muted(`And ${number(rows.length - MAX_ROWS)} more.`);

/** @param {Plan} plan @param {string} outdated Why the plan's verdict may no longer hold, or ''. @param {() => void} planAgain */
export function planView(plan, outdated, planAgain) {
  const safe = plan.safe === 'yes';
  const causes = causesOf(plan);
  const urgent = causes.filter((c) => c.severity !== 'info');
  const [tone, answer] = !safe ? ['bad', 'No'] : outdated ? ['warn', 'Unknown'] : [urgent.length ? 'warn' : 'good', 'Yes'];
  return [
    causeCards(plan.link, urgent, planAgain),
    h('div', { class: 'pair', 'data-key': 'answers' },
      headline({ class: `panel verdict ${tone}`, 'data-answer': answer.toLowerCase() }, `Is this ${plan.kind} safe?`, [icon(), answer],
        h('p', {}, `Checked at ${time(plan.at)}. ${outdated}`)),
      plan.kind === 'failback' ? tailPanel(plan) : lossPanel(plan, false)),
    !copiesAll(plan) && missingTable(plan),
    transactionTables(plan),
    groupTable(plan),
    causeCards(plan.link, causes.filter((c) => c.severity === 'info'), planAgain),
    h('h3', {}, 'Steps'),
    stepList(plan.steps),
    plan.clients && notice('plain', h('strong', {}, 'Afterwards: '), plan.clients),
  ];
}

/** @param {Plan} plan @returns {Cause[]} */
function causesOf({ causes, because }) {
  if (!causes) return because?.map((summary) => ({ kind: 'unsafe', severity: 'critical', summary })) ?? []; // the leader may be of an older version
  // Producers that still write to the source lose records, so that note counts as a warning.
  return causes.map((c) => (c.kind === 'source_alive' ? { kind: c.kind, severity: 'warning', summary: SOURCE_ALIVE } : c));
}

/** Reports whether the run would copy what is missing before it promotes the target. @param {Plan} plan */
const copiesAll = (plan) => plan.safe === 'yes' && plan.options?.planned === true;

/** @param {Plan} plan */
const missing = (plan) => (plan.rpo ?? []).reduce((sum, r) => sum + (r.records ?? 0), 0);

/** @param {Plan} plan */
const undercounted = (plan) => (plan.rpo ?? []).filter((r) => r.at_least).length;

/** A plan that is not safe may not have read the old source. @param {Plan} plan */
const tailPanel = (plan) => headline({ class: 'panel loss' }, 'What was never copied?',
  undercounted(plan) === 0 && (missing(plan) > 0 || plan.safe === 'yes') ? count(missing(plan), 'record') : 'Unknown',
  undercounted(plan) > 0 && h('p', {}, `The target may lack records of ${count(undercounted(plan), 'topic')} that are not counted or exported.`),
  missing(plan) > 0 && plan.steps.filter((step) => ['export', 'tail'].includes(step.name)).map((step) =>
    h('p', {}, h('strong', {}, step.name === 'export' ? 'Export: ' : `Choice "${plan.options?.tail}": `), step.detail || step.does)));

/** @param {boolean} known @param {number} records */
export const lossText = (known, records) => (known ? count(records, 'record') : `Not known yet${records > 0 ? `: at least ${count(records, 'offset')}` : ''}`);

/** What the service has counted of a failover, or else of the newest. @param {Link} link @param {string} [run] */
export function countedLoss(link, run) {
  const loss = link.losses?.find((l) => !run || l.run === run);
  return loss && headline({ class: 'panel loss' }, 'What was lost?', lossText(loss.records !== null, loss.records ?? loss.offsets_at_least), h('p', {}, `As of ${time(loss.at)}, ${loss.detail}.`));
}

/** @param {Plan} plan @param {boolean} executed */
function lossPanel(plan, executed) {
  const risks = plan.rpo ?? [];
  const records = missing(plan);
  if (!executed && copiesAll(plan)) {
    return headline({ class: 'panel loss' }, 'What would I lose?', '0 records',
      h('p', {}, `A planned failover first copies what is waiting${records > 0 ? `, now ${count(records, 'record')}` : ''}.`),
      plan.causes?.some((c) => c.kind === 'paused') && h('p', {}, h('strong', {}, 'Resume what is paused first, or it cannot copy that.')));
  }
  const unknown = risks.filter((r) => r.records == null || r.at_least).length;
  const asOf = risks.flatMap((r) => r.as_of ?? []).reduce((a, b) => (Date.parse(b) < Date.parse(a) ? b : a), plan.at);
  const old = asOf !== plan.at;
  const incomplete = old || (executed && !plan.options?.planned); // an unplanned run does not wait for the source's producers
  return headline({ class: 'panel loss' }, executed ? 'What was lost?' : 'What would I lose?', lossText(!incomplete && unknown === 0 && risks.length > 0, records),
    unknown > 0 && h('p', {}, `The loss in ${count(unknown, 'topic')} is not known.`),
    h('p', {}, old
      ? `As of ${time(asOf)}, when the source was last reachable. Later writes are not counted.`
      : `${count(risks.length, 'topic')} compared with the source at ${time(plan.at)}.${incomplete ? ' Later writes may be lost too.' : ''}`));
}

/** @param {Plan} plan */
function missingTable(plan) {
  const size = (/** @type {Risk} */ r) => r.records ?? Number.MAX_SAFE_INTEGER;
  const risks = (plan.rpo ?? []).filter((r) => r.records !== 0).sort((a, b) => size(b) - size(a));
  return [
    risks.length > 0 && table('Missing records', risks.slice(0, MAX_ROWS), (r) => r.topic, [
      { title: 'Topic', cell: (r) => name(r.topic) },
      { title: 'Missing records', numeric: true, cell: (r) => number(r.records) },
      plan.kind === 'failover' && { title: 'Size', numeric: true, cell: (r) => bytes(r.bytes) },
      plan.kind === 'failover' && { title: 'Lag', numeric: true, cell: (r) => (r.seconds_at_least ? `at least ${seconds(r.seconds_at_least)}` : seconds(r.seconds)) },
    ]),
    more(risks),
  ];
}

/** @param {SourceRange} range */
const rangeText = ({ topic, partition, from, to }) => `${topic}/${partition} ${to - from > 1 ? `${from}-${to - 1}` : from}`;

/** @param {CopiedRange} r */
const targetText = (r) => rangeText({ topic: r.target_topic, partition: r.partition, from: r.target_from, to: r.target_to });

/** A failover's records at risk, or a failback's partial transactions. @param {Plan} plan */
function transactionTables({ transactions }) {
  if (!transactions) return [];
  const ranges = (transactions.at_risk ?? []).filter((r) => r.transactional);
  const partial = transactions.partial ?? [];
  return [
    h('p', {}, h('strong', {}, 'Transactions: '), transactions.summary),
    ranges.length > 0 && table('Records at risk', ranges.slice(0, MAX_ROWS), (r) => `${r.topic}/${r.partition}`, [
      { title: 'On the target', cell: (r) => [name(targetText(r)), r.at_least && ' and later'] },
      { title: 'Records', numeric: true, cell: (r) => number(r.records) },
    ]),
    partial.length > 0 && table('Partial transactions', partial.slice(0, MAX_ROWS), (p) => `${p.producer_id}/${p.epoch}`, [
      { title: 'Producer and epoch', cell: (p) => `${p.producer_id}, ${p.epoch}` },
      { title: 'Partial', cell: (p) => (p.exact ? 'yes' : 'maybe') },
      { title: 'On the target', cell: (p) => name(p.copied.map(targetText).join(', ')) },
      { title: 'Only on the old source', cell: (p) => name(p.missing.map(rangeText).join(', ')) },
    ]),
    more(ranges) || more(partial),
  ];
}

/** @param {Plan} plan */
function groupTable(plan) {
  const skipped = (/** @type {GroupOutcome} */ g) => g.skips?.records ?? 0;
  const groups = [...plan.groups ?? []].sort((a, b) => skipped(b) - skipped(a));
  return [
    groups.length > 0 && table('Groups that skip or repeat records, or do not resume at their committed offsets', groups.slice(0, MAX_ROWS), (g) => g.group, [
      { title: 'Group', cell: (g) => name(g.group) },
      { title: 'State', cell: (g) => [badge(g.state), skipped(g) > 0 && [' ', badge('warning', 'skips records')], advice(g)] },
      groups.some(skipped) && { title: 'Skips', numeric: true, cell: (g) => (g.skips ? tally(g.skips) : number(0)) },
      { title: 'Reads again', numeric: true, cell: (g) => number(g.again ?? 0) },
    ]),
    more(groups),
    resumingGroups(plan),
  ];
}

/** Counts the groups that are not listed, if the plan is safe or the run has committed all offsets. @param {Plan} plan */
function resumingGroups({ safe, steps, moves, groups = [] }) {
  const n = (moves?.groups ?? 0) - new Set(groups.map((g) => g.group)).size;
  const state = steps.find((step) => step.name === 'groups')?.state;
  return n > 0 && (state ? state === 'done' : safe === 'yes') &&
    muted(`${count(n, groups.length ? 'other group' : 'group')} ${n === 1 ? 'resumes at its' : 'resume at their'} committed offsets.`);
}

/** The steps of a plan, or with their states those of a run. @param {FailoverStep[]} steps */
function stepList(steps) {
  const final = steps.find((step) => !step.can_undo);
  return h('ol', { class: 'steps' }, steps.map((step) => h('li', { 'data-key': step.name, 'data-step': step.name, 'data-state': step.state },
    name(step.name),
    h('div', {}, h('p', {}, step.detail || step.does), step === final && !step.began && h('strong', {}, 'From this step on, the run cannot be aborted.')),
    step.began && step.ended && h('span', { class: 'muted' }, seconds(between(step.began, step.ended))),
    step.state && badge(step.state))));
}

/** Reports whether nothing more can become of a run. @param {Run} run */
export const isOver = (run) => run.state === 'done' || run.state === 'aborted';

/** Reports whether a run has begun only steps that can be undone. @param {Run} run */
export const canAbort = (run) => run.plan.steps.every((step) => step.can_undo || ['waiting', 'skipped'].includes(step.state ?? 'waiting'));

/** @type {Record<string, string>} */
const OUTCOMES = {
  running: 'The run continues if you close this page. If its process has died, resume it.',
  done: 'It is complete.',
  partly: 'It is complete except for what the steps name. Move the applications, fix the cause, and resume it.',
  failed: 'A step failed. Fix the cause, and resume the run.',
  interrupted: 'The run was interrupted, and can be resumed.',
  aborted: 'The run was undone.',
};

/** @param {Link} link @param {Run} run @param {Child} actions */
export function runView(link, run, actions) {
  const { plan, unsealed } = run;
  const promoted = plan.kind === 'failover' && (run.state === 'done' || run.state === 'partly');
  const quiet = run.state === 'running' && plan.steps.some((step) => step.name === 'quiet' && step.state === 'running');
  return h('section', { id: 'run', class: 'card padded', 'data-state': run.state, 'data-key': run.id },
    h('div', { class: 'link-title' }, h('h2', {}, { failover: 'Failover ', failback: 'Failback ', discard: 'Discard ' }[plan.kind], name(run.id)), badge(run.state)),
    muted(`Started ${time(run.began)}`, run.by && [' by ', name(run.by)], run.reason && `: ${run.reason}`),
    plan.options?.topics && muted(`Only ${count(plan.options.topics.length, 'topic')}: `, name(plan.options.topics.slice(0, MAX_ROWS).join(', '))),
    notice(toneOf(run.state), OUTCOMES[run.state] ?? run.state, actions),
    quiet && notice('warn', h('strong', {}, `Stop the producers on ${link.source} now.`)),
    promoted && plan.clients && notice('warn', h('strong', {}, 'What to do next: '), plan.clients),
    promoted && bootstrapPanel(link),
    promoted && causeCards(link.name, link.causes?.filter((c) => ['no_standby', 'topics_failed_over', 'records_lost', 'no_archive'].includes(c.kind))),
    plan.kind === 'failback' && run.state === 'done' && afterFailback(live.link(plan.options?.reverse ?? '')),
    plan.kind === 'failback' && !plan.options?.topics && ['done', 'partly'].includes(run.state) && tailPanel(plan),
    ['done', 'partly'].includes(run.state) && transactionTables(plan),
    unsealed && notice('warn', `${count(unsealed.length, 'partition')} not sealed, so a stale Lockstep process could still write there: `,
      name(unsealed.slice(0, MAX_ROWS).join(', '))),
    run.state !== 'aborted' && stepList(plan.steps), // its steps keep the states from before
    promoted && [countedLoss(link, run.id) ?? lossPanel(plan, true), !link.losses?.some((l) => l.run === run.id && l.records !== null) && missingTable(plan), groupTable(plan),
      muted('Keep the old cluster. While it responds, this reports exactly which records never arrived:'), copyable(`lockstep failover status ${plan.link}`)]);
}

/** Where applications connect after a failover. @param {Link} link */
export const bootstrapPanel = (link) => h('div', { class: 'panel bootstrap', 'data-key': 'bootstrap' },
  h('p', { class: 'question' }, 'Point the applications at ', name(link.target)), link.target_brokers && copyable(link.target_brokers.join(',')));

/** @param {Link | undefined} reverse */
const afterFailback = (reverse) => reverse && reverse.state !== 'failed_over' && notice('plain',
  h('p', {}, name(reverse.target), ' is the standby now, and link ', name(reverse.name), ' copies to it. A planned failover of that link returns the applications there.'),
  h('div', { class: 'actions' }, h('a', { class: 'button', href: href('failover', { link: reverse.name }) }, 'Plan failover')));

/** @param {Run[]} runs */
export const runTable = (runs) => table('Earlier runs', runs.slice(0, MAX_ROWS), (r) => r.id, [
  { title: 'Started', cell: (r) => time(r.began) },
  { title: 'Run', cell: (r) => name(r.id) },
  { title: 'Kind', cell: (r) => r.plan.kind },
  { title: 'State', cell: (r) => badge(r.state) },
  { title: 'By', cell: (r) => name(r.by ?? '') },
  { title: 'Reason', cell: (r) => r.reason },
]);
