// Polling, and the overview that all pages share.

import { get, messageOf } from './api.js';
import { between, seconds } from './format.js';

const OVERVIEW_EVERY_MS = 2000;
const STALE_AFTER_MS = 6000;

/**
 * Runs task now and then repeatedly until signal is aborted: one at a time, and not while the tab is hidden.
 * Returns a function that runs it again at once.
 * @param {AbortSignal} signal
 * @param {() => number} pauseMs
 * @param {() => Promise<void>} task
 */
export function poll(signal, pauseMs, task) {
  let timer = 0;
  let busy = false;
  let again = false;
  async function run() {
    clearTimeout(timer);
    if (signal.aborted || document.hidden) return;
    again = busy;
    if (busy) return;
    busy = true;
    try {
      await task();
    } finally {
      busy = false;
      timer = setTimeout(run, again ? 0 : pauseMs());
    }
  }
  document.addEventListener('visibilitychange', run, { signal });
  queueMicrotask(run);
  return run;
}

const changes = new EventTarget();

export const live = {
  /** @type {Overview} */
  overview: { at: '', links: [] },
  /** By Date.now(), which unlike performance.now() advances while the computer sleeps. 0 before the first response. */
  receivedAt: 0,
  /** Why the latest request failed. */
  error: '',

  ageSeconds: () => Math.floor((Date.now() - live.receivedAt) / 1000),
  stale: () => live.error !== '' || Date.now() - live.receivedAt > STALE_AFTER_MS,
  /** A node that responds in place of the leader knows only its own lanes. */
  partial: () => live.overview.cluster !== undefined && live.overview.cluster.node !== live.overview.cluster.leader,
  /** @param {string} name */
  link: (name) => live.overview.links.find((link) => link.name === name),
  /** Returns how long ago something was, by the service's clock. @param {string} at */
  ago: (at) => `${seconds(Math.floor(between(at, live.overview.at)))} ago`,

  /** Calls draw now and on every change. @param {AbortSignal} signal @param {() => void} draw */
  subscribe(signal, draw) {
    changes.addEventListener('change', draw, { signal });
    draw();
  },
  notify: () => void changes.dispatchEvent(new Event('change')),
  /** Requests the overview at once. */
  refresh() {},

  /** Keeps the overview current until signal is aborted. @param {AbortSignal} signal */
  start(signal) {
    Object.assign(live, { overview: { at: '', links: [] }, receivedAt: 0, error: '' });
    live.refresh = poll(signal, () => OVERVIEW_EVERY_MS, async () => {
      const update = await get('overview').then(
        (overview) => ({ overview, receivedAt: Date.now(), error: '' }),
        (error) => ({ error: messageOf(error) }),
      );
      if (signal.aborted) return;
      Object.assign(live, update);
      live.notify();
    });
    // Data also age while a request hangs and while the tab is hidden.
    const expire = () => live.stale() && live.notify();
    const timer = setInterval(expire, 1000);
    signal.addEventListener('abort', () => clearInterval(timer));
    document.addEventListener('visibilitychange', expire, { signal });
  },
};

/** Reports whether a link only waits for a failback. @param {Link} link */
export const isIdle = (link) => link.reason === 'other_direction';

/** Returns why a link has no failover or drill now, or ''. @param {Link | undefined} link */
export function notStandby(link) {
  if (!link) return 'This link is no longer configured.';
  if (link.staging) return 'This is a staging link, so its target is not a standby.';
  if (isIdle(link)) return 'This link is idle until a failback starts it.';
  return link.state === 'failed_over' ? `This link has failed over to ${link.target}.` : '';
}
