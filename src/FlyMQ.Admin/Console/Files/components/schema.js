import { h } from '../lib/dom.js';
import { plural, visible } from '../lib/format.js';
import { notice } from './notice.js';

/** The unchanged lines that are shown before and after a change. */
const CONTEXT = 3;

/** More would stall the browser. */
const MAX_LINES = 5000;

/**
 * @param {string} text
 * @returns {HTMLElement}
 */
export const schemaText = (text) => h('pre.schema-lines', { tabindex: 0 }, h('span', {}, visible(text)));

/**
 * The changed lines among their neighbours.
 * @param {string[]} lines Each begins with a space, - or +.
 * @returns {HTMLElement|null} Null if nothing has changed.
 */
export function changedLines(lines) {
  /** @type {HTMLElement[]} */
  const shown = [];
  let last = -1;
  for (const [i, line] of lines.entries()) {
    if (lines.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1).every((near) => near[0] === ' ')) continue;
    if (shown.length >= MAX_LINES) {
      shown.push(h('span.muted', {}, '… flymq-cli schemas diff has the rest.'));
      break;
    }
    if (i > last + 1) shown.push(h('span.muted', {}, `  (${plural(i - last - 1, 'unchanged line')})`));
    shown.push(h({ '+': 'ins', '-': 'del' }[line[0]] ?? 'span', {}, `${line[0]} ${visible(line.slice(1))}`));
    last = i;
  }
  return shown.length ? h('pre.schema-lines', { tabindex: 0 }, shown) : null;
}

/**
 * @param {string} sentence
 * @param {string[]} problems Each names a rule and a field.
 * @param {'warn'|'bad'} tone For when there are any.
 * @returns {HTMLElement}
 */
export const verdict = (sentence, problems, tone) =>
  problems.length
    ? notice(
        tone,
        visible(sentence),
        h(
          'ul',
          {},
          problems.map((problem) => h('li', {}, visible(problem))),
        ),
      )
    : notice('good', visible(sentence));
