// How a failover's plan and run are shown.

import { h } from '../dom.js';
import { between, bytes, count, number, seconds, time } from '../format.js';
import { advice, badge, headline, icon, muted, name, notice, table, toneOf } from '../widgets.js';

const MAX_ROWS = 20;

/** @param {unknown[]} rows */
const more = (rows) => rows.length > MAX_ROWS && muted(`And ${number(rows.length - MAX_ROWS)} more.`);

/** @param {Plan} plan @param {string} level */
export const findingsOf = (plan, level) => plan.findings?.filter((finding) => finding.level === level) ?? [];

/** @param {Plan} plan @param {string} outdated Why the plan's verdict may no longer hold, or ''. */
export function planView(plan, outdated) {
  const safe = plan.safe === 'yes';
  // Whether the source is up decides whether to fail over at all, so it stands apart from the other notes.
  const aboutSource = (/** @type {Finding} */ f) => f.kind === 'source_alive' || f.kind === 'source_down';
  const notes = findingsOf(plan, 'note').filter((f) => !aboutSource(f));
  const warnings = [...findingsOf(plan, 'note').filter(aboutSource), ...findingsOf(plan, 'warning')];
  const [tone, answer] = !safe ? ['bad', 'No'] : outdated ? ['warn', 'Unknown'] : ['good', 'Yes'];
  return [
    h('div', { class: 'pair', 'data-key': 'answers' },
      headline({ class: `panel verdict ${tone}`, 'data-answer': answer.toLowerCase() }, 'Is this failover safe?', [icon(), answer],
        h('p', {}, `Planned at ${time(plan.at)}. ${outdated}`)),
      lossPanel(plan, false)),
    findingsOf(plan, 'unsafe').map((f) => notice('bad', h('strong', {}, f.kind), advice(f))),
    warnings.map((f) => notice('warn', h('strong', {}, f.kind), advice(f))),
    lossTables(plan),
    notes.length > 0 && [h('h3', {}, 'Notes'), h('ul', {}, notes.map((f) => h('li', {}, advice(f))))],
    h('h3', {}, 'Steps'),
    stepList(plan.steps),
    plan.clients && notice('plain', h('strong', {}, 'Afterwards: '), plan.clients),
  ];
}

/** @param {Plan} plan @param {boolean} executed */
function lossPanel(plan, executed) {
  const risks = plan.rpo ?? [];
  const records = risks.reduce((sum, r) => sum + (r.records ?? 0), 0);
  const unknown = risks.filter((r) => r.records == null).length;
  const asOf = risks.flatMap((r) => r.as_of ?? []).reduce((a, b) => (Date.parse(b) < Date.parse(a) ? b : a), plan.at);
  const old = asOf !== plan.at;
  const incomplete = old || (executed && !plan.options?.planned); // an unplanned run does not wait for the source's producers
  let total = count(records, 'record');
  if (records > 0 && (incomplete || unknown > 0)) total = `At least ${total}`;
  else if (unknown > 0 || risks.length === 0) total = 'Unknown';
  else if (incomplete) total = 'No known loss';
  return headline({ class: 'panel loss' }, executed ? 'What was lost?' : 'What would I lose?', total,
    unknown > 0 && h('p', {}, `The loss in ${count(unknown, 'topic')} is not known.`),
    h('p', {}, old
      ? `As of ${time(asOf)}, when the source was last reachable. Later writes are not counted.`
      : `${count(risks.length, 'topic')} compared with the source at ${time(plan.at)}.${incomplete ? ' Later writes may be lost too.' : ''}`),
    !executed && plan.options?.planned && records > 0 && h('p', {}, 'A planned failover copies them first.'));
}

/** @param {Plan} plan */
function lossTables(plan) {
  const size = (/** @type {Risk} */ r) => r.records ?? Number.MAX_SAFE_INTEGER;
  const risks = (plan.rpo ?? []).filter((r) => r.records !== 0).sort((a, b) => size(b) - size(a));
  const groups = plan.groups ?? [];
  return [
    risks.length > 0 && table('Missing records', risks.slice(0, MAX_ROWS), (r) => r.topic, [
      { title: 'Topic', cell: (r) => name(r.topic) },
      { title: 'Missing records', numeric: true, cell: (r) => number(r.records) },
      { title: 'Size', numeric: true, cell: (r) => bytes(r.bytes) },
      { title: 'Lag', numeric: true, cell: (r) => seconds(r.seconds) },
    ]),
    more(risks),
    groups.length > 0 && table('Groups that do not resume at their committed offsets', groups.slice(0, MAX_ROWS), (g) => g.group, [
      { title: 'Group', cell: (g) => name(g.group) },
      { title: 'State', cell: (g) => [badge(g.state), advice(g)] },
      { title: 'Reads again', numeric: true, cell: (g) => number(g.again ?? 0) },
    ]),
    more(groups),
  ];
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
  aborted: 'The run was undone, and replication resumes.',
};

/** @param {Run} run @param {Child} actions */
export function runView(run, actions) {
  const { plan, unsealed } = run;
  const promoted = plan.kind === 'failover' && (run.state === 'done' || run.state === 'partly');
  const quiet = run.state === 'running' && plan.steps.some((step) => step.name === 'quiet' && step.state === 'running');
  return h('section', { id: 'run', class: 'card padded', 'data-state': run.state, 'data-key': run.id },
    h('div', { class: 'link-title' }, h('h2', {}, plan.kind === 'failback' ? 'Failback ' : 'Failover ', name(run.id)), badge(run.state)),
    muted(`Started ${time(run.began)}`, run.by && [' by ', name(run.by)], run.reason && `: ${run.reason}`),
    plan.options?.topics && muted(`Only ${count(plan.options.topics.length, 'topic')}: `, name(plan.options.topics.slice(0, MAX_ROWS).join(', '))),
    notice(toneOf(run.state), OUTCOMES[run.state] ?? run.state, actions),
    quiet && notice('warn', h('strong', {}, 'Stop the producers on the source now.')),
    promoted && plan.clients && notice('warn', h('strong', {}, 'What to do next: '), plan.clients),
    unsealed && notice('warn', `${count(unsealed.length, 'partition')} not sealed, so a stale Lockstep process could still write there: `,
      name(unsealed.slice(0, MAX_ROWS).join(', '))),
    run.state !== 'aborted' && stepList(plan.steps), // its steps keep the states from before
    promoted && [lossPanel(plan, true), lossTables(plan), muted('Keep the old cluster. Once it responds, ',
      h('code', {}, `lockstep failover status ${plan.link}`), ' reports exactly which records never arrived.')]);
}

/** @param {Run[]} runs */
export const runTable = (runs) => table('Earlier runs', runs.slice(0, MAX_ROWS), (r) => r.id, [
  { title: 'Started', cell: (r) => time(r.began) },
  { title: 'Run', cell: (r) => name(r.id) },
  { title: 'Kind', cell: (r) => r.plan.kind },
  { title: 'State', cell: (r) => badge(r.state) },
  { title: 'By', cell: (r) => name(r.by ?? '') },
  { title: 'Reason', cell: (r) => r.reason },
]);
