// The failover and failback pages. They show runs as the service has stored them, so a reload or a dropped request loses nothing.

import { by, get, linkPath, messageOf, outcomeUnknown, post } from '../api.js';
import { causeCards } from '../causes.js';
import { confirmChange } from '../dialog.js';
import { announce, h, patch } from '../dom.js';
import { watch } from '../list.js';
import { isIdle, live, notStandby } from '../live.js';
import { button, card, choice, failure, input, notice } from '../widgets.js';
import { failoverForm } from './failoverform.js';
import { canAbort, isOver, runTable, runView } from './failoverview.js';

/** @param {Page} page */
export const showFailover = (page) => showRuns(page, 'failover', notStandby);

/** @param {Page} page */
export const showFailback = (page) => showRuns(page, 'failback',
  (link) => (link?.state === 'failed_over' ? '' : notStandby(link) || noFailback(link)));

/** @param {Link | undefined} link */
const noFailback = (link) => (link?.pauses?.some((pause) => pause.failed_over)
  ? 'Some topics have failed over, and have no standby. They cannot fail back alone: run a planned failover of the whole link first.'
  : 'This link has not failed over, so it needs no failback.');

/** @param {Page} page @param {RunKind} kind @param {(link: Link | undefined) => string} obstacle Why no run can start, or ''. */
function showRuns(page, kind, obstacle) {
  const opened = live.link(page.link);
  if (!opened || opened.staging) {
    patch(page.root, notice('plain', obstacle(opened)));
    return page.ready();
  }
  const path = linkPath(page.link, 'failover'); // lists the runs of both kinds
  const top = h('div', { class: 'stack', tabindex: -1 });
  const earlier = h('div');
  const form = failoverForm(page, opened, kind, (request) => send(kind, request));
  page.root.append(top, form.element, earlier);

  /** @type {Run[] | undefined} */
  let runs;
  let followed = ''; // the run that stays on the page when it is over
  let requests = 0; // POSTs that wait
  let latest = 0; // counts POSTs: one that a later one took over fails, which is no news
  let planned = false;
  /** @type {{message: string, dropped: boolean} | undefined} */
  let problem;

  /** @param {RunKind} route @param {object} request */
  async function send(route, request) {
    const mine = ++latest;
    requests++;
    problem = undefined;
    draw();
    top.focus();
    refresh();
    try {
      /** @type {{run: Run}} */
      const { run } = await post(linkPath(page.link, route), { ...request, by: by() });
      followed = run.id;
      runs = [run, ...(runs ?? []).filter((r) => r.id !== run.id)];
    } catch (error) {
      if (mine === latest) problem = { message: messageOf(error), dropped: outcomeUnknown(error) };
    }
    requests--;
    live.refresh();
    if (page.signal.aborted) return;
    draw();
    refresh();
  }

  /** @param {Run} run @param {'Resume' | 'Abort'} verb */
  function confirmOn(run, verb) {
    const takeOver = input('take-over', { type: 'checkbox' });
    confirmChange({
      title: `${verb} ${run.plan.kind} ${run.id}`,
      body: [
        h('p', {}, verb === 'Resume' ? 'The remaining steps run with the original options.'
          : `The steps so far are undone${run.plan.kind === 'failover' ? ', and replication resumes' : ''}.`),
        run.state === 'running' && choice('Take the run over, even if a process is still working on it', takeOver),
      ],
      async run() {
        /** @type {{runs: Run[]}} */
        const now = await get(path);
        if (now.runs[0]?.id !== run.id) throw new Error('Another run has replaced this one. Nothing was done.');
        send(run.plan.kind === 'failback' ? 'failback' : 'failover', { [verb.toLowerCase()]: true, take_over: takeOver.checked });
      },
    });
  }

  /** @param {Run} run */
  function actions(run) {
    if (isOver(run)) return null;
    return h('div', { class: 'actions' },
      requests === 0 && button('Resume', 'admin', () => confirmOn(run, 'Resume')),
      canAbort(run) && button('Abort', 'admin', () => confirmOn(run, 'Abort')));
  }

  function draw() {
    if (!runs) return;
    const link = live.link(page.link);
    // A failover stays open while later ones move other topics, until a failback reverses the link.
    const reversal = runs.findIndex((run) => run.plan.kind === 'failback' && !run.plan.options?.topics && run.state !== 'aborted');
    const discarded = runs.filter((run) => run.state !== 'aborted').map((run) => run.plan.options?.discards);
    const newest = (reversal < 0 ? runs : runs.slice(0, reversal)).find((run) => !isOver(run) && !discarded.includes(run.id)) ?? runs.at(0);
    // A failback may follow a failover that is only partly done.
    const open = newest !== undefined && !isOver(newest) && !(kind === 'failback' && newest.plan.kind === 'failover' && newest.state === 'partly');
    if (open) followed = newest.id;
    if (open && problem?.dropped) problem = undefined; // the run is there, and its steps say more
    const failover = kind === 'failover' && link?.state === 'failed_over' ? runs.find((run) => run.plan.kind === kind && !discarded.includes(run.id)) : undefined;
    const current = newest?.id === followed || (link && isIdle(link)) ? newest : failover;
    const finished = current?.state === 'done' && current.plan.kind === kind && !current.plan.options?.topics;
    patch(top,
      problem && failure(problem.dropped ? `The request ended early: ${problem.message}. If the run has started, it continues and is shown here.` : problem.message),
      causeCards(page.link, link?.causes?.filter((c) => c.kind === 'split_brain')),
      requests > 0 && !open && notice('busy', 'Starting…'),
      link && current ? runView(link, current, actions(current)) : obstacle(link) && notice('plain', obstacle(link)));
    if (current) announce(`${current.plan.kind} ${current.state}. ${(open && current.plan.steps.find((step) => step.state === 'running')?.name) || ''}`);
    const others = runs.filter((run) => run !== current);
    patch(earlier, others.length > 0 && card('Earlier runs', runTable(others)));

    const hidden = open || finished || requests > 0 || obstacle(link) !== '';
    if (hidden && !form.element.hidden) form.dropPlan();
    form.element.hidden = hidden;
    if (!hidden && !planned) form.makePlan();
    planned ||= !hidden || open; // a link that has just failed over or back is ready a moment later
  }

  /** @type {() => void} */
  const refresh = watch(page, () => get(path), (/** @type {{runs: Run[]}} */ response) => {
    if (runs && response.runs[0] && response.runs[0].id !== runs[0]?.id) { // it may have begun and ended between two polls
      followed = response.runs[0].id;
      if (problem?.dropped) problem = undefined;
    }
    runs = response.runs;
    draw();
  }, () => (requests > 0 || runs?.[0]?.state === 'running' ? 500 : 3000));
  live.subscribe(page.signal, draw);
}
