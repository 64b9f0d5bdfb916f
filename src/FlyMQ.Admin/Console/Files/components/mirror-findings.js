import { h } from '../lib/dom.js';
import { count, visible } from '../lib/format.js';

/** @typedef {{reason: string, summary: string, topic: string|null}} Finding */

/**
 * A line for each of a mirror's problems, notes or warnings.
 * @param {Finding[]} findings
 * @param {number} [most]
 * @returns {unknown[]}
 */
export const findingLines = (findings, most = Infinity) => [
  findings
    .slice(0, most)
    .map(({ topic, summary }) =>
      h('div', {}, topic !== null && !summary.includes(topic) && h('b', `${visible(topic)}: `), visible(summary)),
    ),
  findings.length > most && h('div', `flymq-cli mirror status has ${count(findings.length - most)} more.`),
];
