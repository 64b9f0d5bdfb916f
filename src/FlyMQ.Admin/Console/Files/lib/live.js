import { PATIENCE_MS } from './api.js';
import { fill, h } from './dom.js';
import { clock } from './format.js';
import { notice } from '../components/notice.js';

/**
 * Runs `load` now, and again `everyMs` after each end, until the user leaves the page. A hidden tab asks nothing.
 * A failure or a long silence is shown above the page, which keeps what it showed.
 * @param {{signal: AbortSignal, problems: Element}} page
 * @param {(signal: AbortSignal) => Promise<void>} load
 * @returns {() => Promise<void>} Cancels the present run, and runs `load` again at once.
 */
export function live(page, load, everyMs = 3000) {
  let timer, running, isFailing, loadedAt;

  function tell(tone, text) {
    const isStale = loadedAt && everyMs !== Infinity;
    isFailing = true;
    fill(
      page.problems,
      notice(tone, text, isStale && h('span.stale', ` The page shows what it said at ${clock(loadedAt)}.`)),
    );
  }

  async function run() {
    clearTimeout(timer);
    running?.abort();
    running = new AbortController();
    const signal = AbortSignal.any([page.signal, running.signal]);
    const tellSilence = () => !signal.aborted && everyMs !== Infinity && tell('warn', 'The broker has not answered yet.');
    const silence = setTimeout(tellSilence, PATIENCE_MS);
    try {
      await load(signal);
      loadedAt = Date.now();
      if (isFailing) fill(page.problems);
      isFailing = false;
    } catch (error) {
      if (signal.aborted) return;
      if (error.status === undefined) reportError(error);
      tell('bad', error.message);
    } finally {
      clearTimeout(silence);
    }
    if (!signal.aborted && everyMs !== Infinity) timer = setTimeout(runWhenVisible, everyMs);
  }

  function runWhenVisible() {
    if (page.signal.aborted) return;
    if (document.hidden) document.addEventListener('visibilitychange', run, { once: true, signal: page.signal });
    else run();
  }

  run();
  return run;
}

/** Like `live`, without the repetition. */
export const once = (page, load) => live(page, load, Infinity);
