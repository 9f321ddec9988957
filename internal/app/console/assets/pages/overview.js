// The first page: for each link, what is wrong, whether a failover is safe now, and what it would lose. Archives follow.

import { causeCards } from '../causes.js';
import { announce, h, patch } from '../dom.js';
import { byState, count, seconds, time } from '../format.js';
import { isIdle, live } from '../live.js';
import { pauseButton } from '../orders.js';
import { trafficCharts } from '../traffic.js';
import { badge, facts, headline, href, icon, muted, name, notice, toneOf } from '../widgets.js';
import { archiveCard, archiveSummary } from './archives.js';
import { bootstrapPanel, countedLoss, lossText } from './failoverview.js';
import { laneTable } from './lanes.js';
import { clusterNotices } from './nodes.js';

const LANES_SHOWN = 5;
const BEHIND_S = 5; // less lag is normal
const SEVERITIES = ['info', 'warning', 'critical'];

/** @param {Page} page */
export function showOverview(page) {
  const top = h('div', { class: 'stack' });
  const list = h('div', { class: 'stack' });
  const idle = h('div');
  page.root.append(top, list, idle);
  /** @type {Map<string, ReturnType<typeof linkCard>>} */
  const linkCards = new Map();
  /** @type {Map<string, ReturnType<typeof archiveCard>>} */
  const archiveCards = new Map();

  live.subscribe(page.signal, () => {
    const { links, archives = [] } = live.overview;
    const active = links.filter((link) => !isIdle(link) || link.causes?.length).sort((a, b) => urgency(b) - urgency(a));
    patch(top, configNotices(live.overview), clusterNotices(live.overview.cluster),
      active.length + archives.length > 1 && summary(active, archives), links.length + archives.length === 0 && muted('No links are configured.'));
    const elements = [
      ...active.map((link) => updateCard(linkCards, link, () => linkCard(link.name, page.signal))),
      ...archives.map((archive) => updateCard(archiveCards, archive, () => archiveCard(archive.name))),
    ].sort((a, b) => b.urgency - a.urgency).map((card) => card.element);
    if (elements.length !== list.children.length || elements.some((e, i) => e !== list.children[i])) list.replaceChildren(...elements);
    patch(idle, links.filter((link) => !active.includes(link)).map((link) => muted(name(link.name), ' (', direction(link), ') is idle until a failback starts it.')));
  });
  page.ready();
}

/**
 * Draws a link or an archive on its card, which is created the first time.
 * @template {Link | Archive} T
 * @param {Map<string, {element: HTMLElement, update(subject: T): void}>} cards
 * @param {T} subject
 * @param {() => {element: HTMLElement, update(subject: T): void}} create
 */
function updateCard(cards, subject, create) {
  const card = cards.get(subject.name) ?? create();
  cards.set(subject.name, card);
  card.update(subject);
  return { element: card.element, urgency: urgency(subject) };
}

/** Consumers' own lag is on the Groups page. @param {Link | Archive} subject */
const causesOf = (subject) => subject.causes?.filter((c) => c.kind !== 'group_alarm');

/** @param {Link | Archive} subject */
const urgency = (subject) => SEVERITIES.indexOf(causesOf(subject)?.[0]?.severity ?? '');

/** @param {Link} link */
const copies = (link) => link.state !== 'failed_over' && !isIdle(link);

/** @param {Overview} overview */
function configNotices({ config }) {
  return [
    config?.failed && notice('bad', h('strong', {}, config.failed.at_start ? 'The configuration has errors, so a part of it is not used.' : 'The configuration file is invalid, so the previous one stays active.'), bullets(config.failed.faults)),
    config?.pending && notice('warn', `These changes need a restart: ${config.pending.map((change) => change.key).join(', ')}.`),
  ];
}

/** @param {string[]} texts */
const bullets = (texts) => texts.length > 0 && h('ul', {}, texts.map((text) => h('li', {}, text)));

/** @param {Link} link */
const direction = (link) => [name(link.source), ' → ', name(link.target)];

/**
 * Decides what to say about a failover. Old or partial data never give "yes".
 * @param {Link} link
 * @returns {{answer: string, tone: Tone, text: string, because: string[]}}
 */
function verdictOf(link) {
  const { answer, because } = link.safe_to_fail_over;
  const unknown = (/** @type {string[]} */ why) => ({ answer: 'unknown', tone: /** @type {Tone} */ ('warn'), text: 'Unknown', because: why });
  if (link.staging) return { answer: 'not_applicable', tone: 'plain', text: 'Not a standby', because: ['A staging link cannot fail over.'] };
  if (live.stale()) return unknown([`The last response from Lockstep is ${seconds(live.ageSeconds())} old.`]);
  if (link.state === 'failed_over') {
    return { answer: 'failed_over', tone: 'plain', text: 'Already failed over', because: [`${link.target} took over at ${time(link.since)}.`] };
  }
  if (live.partial()) return unknown(['This node cannot reach a leader and knows only its own lanes. Plan a failover to check.']);
  const stalled = (link.lanes.by_state.retrying ?? 0) + (link.lanes.by_state.waiting ?? 0);
  if (answer === 'yes' && stalled > 0 && !link.safe_to_fail_over.source_down) { // only a plan checks the leaders of the target's partitions
    return unknown([`${count(stalled, 'lane')} cannot copy although the source responds. Plan a failover to check the target.`]);
  }
  if (answer === 'yes' && link.safe_to_fail_over.source_down) {
    return { answer, tone: 'warn', text: 'Yes', because: [`First make sure that ${link.source} is down for its applications too.`] };
  }
  if (answer === 'yes') return { answer, tone: 'good', text: 'Yes', because: [`Consumers would resume on ${link.target} without skipping a copied record.`] };
  const unsafe = link.causes?.filter((cause) => cause.unsafe).length;
  if (answer === 'no') return { answer, tone: 'bad', text: 'No', because: unsafe ? [`See ${unsafe === 1 ? 'the cause' : `the ${unsafe} causes`} marked "unsafe" above.`] : because ?? [] };
  return unknown(because ?? []);
}

/** Returns what a failover would lose, and a sentence about it. @param {Link} link @returns {[string, string]} */
function lossOf(link) {
  const { records, seconds: lag, at_least: atLeast, unknown_lanes: unknownLanes } = link.rpo;
  if (live.stale() || live.partial()) return ['Unknown', 'There are no current figures for all lanes.'];
  const down = link.safe_to_fail_over.source_down;
  if (down?.records === 0) return ['Not known yet', `Everything up to ${time(down.last_seen)} was copied. Whether the source accepted later writes is unknown.`];
  if (down?.records) return [lossText(false, down.records), `As of ${time(down.last_seen)}. Later writes to the source are not counted.`];
  if (down) return ['Not known yet', 'The source does not respond. The failover plan has the last known figures by topic.'];
  const unknown = unknownLanes ? `The lag of ${count(unknownLanes, 'lane')} is not known. The failover plan has the last known figures.` : '';
  if (records == null) return ['Unknown', unknown || 'No lane has reported its lag.'];
  if (unknown) return [`At least ${count(records, 'record')}`, unknown];
  const { retrying, copying } = link.lanes.by_state;
  if (retrying) {
    return [lossText(false, records),
      `With ${count(retrying, 'lane')} retrying, this is as of the last contact. Whether the source accepted later writes is unknown.`];
  }
  if (records === 0) return ['0 records', copying === link.lanes.total ? 'Every lane has caught up: 0 s of lag.' : 'No records are waiting, but not every lane is copying.'];
  return [count(records, 'record'), `The oldest has waited ${atLeast ? 'at least ' : ''}${seconds(lag)} to be copied.`];
}

/** With several cards, their answers come first, so that none is below the fold. @param {Link[]} links @param {Archive[]} archives */
function summary(links, archives) {
  return h('ul', { class: 'summary', 'aria-label': 'Summary' }, links.map((link) => {
    const verdict = verdictOf(link);
    const atRisk = !link.staging && copies(link);
    return h('li', { class: 'card', 'data-key': link.name }, name(link.name),
      h('span', { class: `badge ${verdict.tone}` }, icon(), atRisk && 'Can fail over: ', verdict.text),
      atRisk && h('span', { class: 'muted' }, `Loss: ${lossOf(link)[0].toLowerCase()}`));
  }), archives.map(archiveSummary));
}

/** @param {string} linkName @param {AbortSignal} signal */
function linkCard(linkName, signal) {
  const traffic = trafficCharts(linkName, signal);
  const head = h('div', { class: 'stack' });
  const lanes = h('div');
  const element = h('section', { class: 'card padded', 'data-link': linkName, 'aria-label': `Link ${linkName}` }, head, traffic.element, lanes);
  let said = '';

  /** @param {Link} link */
  function update(link) {
    const verdict = verdictOf(link);
    if (said && said !== verdict.text) announce(`Can ${link.name} fail over? ${verdict.text}.`);
    said = verdict.text;
    const cut = link.safe_to_fail_over.transactions;
    patch(head, title(link), causeCards(link.name, causesOf(link)), !isIdle(link) && answers(link, verdict), copies(link) ? linkFacts(link) : countedLoss(link),
      cut && muted(`Transactions: ${cut.summary}.`));
    traffic.element.hidden = !copies(link);
    traffic.draw();
    patch(lanes, copies(link) && lanesBehind(link));
  }
  return { element, update };
}

/** @param {Link} link */
function title(link) {
  return h('div', { class: 'link-title', 'data-key': 'title' },
    h('h2', {}, name(link.name)), h('span', { class: 'direction' }, direction(link)), badge(link.reason === 'split_brain' ? link.reason : link.state),
    h('div', { class: 'actions' },
      copies(link) && link.reason !== 'paused' && pauseButton(link, ''), // the cause of a paused link has Resume
      !link.staging && h('a', { class: 'button', href: href('failover', { link: link.name }) }, copies(link) ? 'Plan failover' : 'Show failover')));
}

/** @param {Link} link @param {ReturnType<typeof verdictOf>} verdict */
function answers(link, verdict) {
  const [loss, explanation] = lossOf(link);
  return h('div', { class: 'pair', 'data-key': 'answers' },
    headline({ class: `panel verdict ${verdict.tone}`, 'data-answer': verdict.answer }, 'Can I fail over now?', [icon(), verdict.text],
      verdict.because.length > 1 ? bullets(verdict.because) : h('p', {}, verdict.because)),
    link.state === 'failed_over' ? bootstrapPanel(link)
      : headline({ class: 'panel loss' }, link.staging ? 'What is not copied yet?' : 'What would I lose?', loss, h('p', {}, explanation)));
}

/** The verdict allows a shift that the next transactions absorb. @param {NonNullable<Link['offsets']>} offsets @param {string} safe */
function offsetsState(offsets, safe) {
  if (offsets.shifted && safe !== 'yes') return 'critical';
  return offsets.shifted || offsets.pending || offsets.equal_from ? 'warning' : 'ok';
}

/** @param {Link} link */
function linkFacts(link) {
  /** A link that has the colour of its worst state. @param {string} page @param {string} text @param {string[]} states */
  function to(page, text, states) {
    const tone = ['bad', 'warn'].find((worst) => states.some((state) => toneOf(state) === worst));
    return h('a', { href: href(page, { link: link.name }), class: tone }, tone && icon(), text);
  }
  const { drill, verification: v } = link;
  const cut = link.safe_to_fail_over.transactions;
  const verified = v?.at ? `${v.failed_lanes ? 'incomplete' : 'no open mismatches'}, ${live.ago(v.at)}` : 'never';
  return facts([
    ['Lanes', to('lanes', byState(link.lanes) || 'none', Object.keys(link.lanes.by_state))],
    ['Groups', to('groups', link.groups_unread ? 'unknown' : byState(link.groups) || 'none',
      [...Object.keys(link.groups.by_state), link.groups_unread ? 'warning' : 'ok'])],
    ['Transactions', cut && to('failover', cut.whole && cut.cut_at ? `whole, as of ${live.ago(cut.cut_at)}` : 'not whole', [cut.whole ? 'ok' : 'warning'])],
    ['Offsets', link.offsets && to('topics', Object.entries(link.offsets).filter(([, n]) => n > 0).map(([state, n]) => `${count(n, 'topic')} ${state}`).join(', ') || 'none',
      [offsetsState(link.offsets, link.safe_to_fail_over.answer)])],
    ['Last drill', !link.staging && to('drills', drill ? `${drill.result}, ${live.ago(drill.at)}` : 'never', drill ? [drill.result] : [])],
    ['Last verification', to('verification', v?.open_mismatches ? count(v.open_mismatches, 'open mismatch', 'open mismatches') : verified,
      [v?.open_mismatches ? 'critical' : v?.failed_lanes ? 'warning' : 'ok'])],
  ]);
}

/** @param {Link} link */
function lanesBehind(link) {
  const lanes = (link.worst_lanes ?? []).filter((lane) => lane.state === 'stopped' || (lane.lag_seconds ?? 0) >= BEHIND_S).slice(0, LANES_SHOWN);
  return lanes.length > 0 && [h('h3', {}, 'Lanes furthest behind'), laneTable('Lanes furthest behind', lanes)];
}
